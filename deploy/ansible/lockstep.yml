# Sets Lockstep up on hosts with MariaDB, and keeps the cluster in step with the inventory. See docs/special/ansible.md.
- name: Set up Lockstep
  hosts: lockstep
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles: [lockstep]
