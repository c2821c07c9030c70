- name: Note each host's own paths, for the host that adds it
  ansible.builtin.set_fact:
    lockstep_local: {drop_in: "{{ lockstep_drop_in }}", service: "{{ lockstep_database_service }}"}

# Additions come first, so that the cluster can fail over throughout the replacement of a host.
- name: Add one server at a time
  ansible.builtin.include_tasks: add.yml
  loop: "{{ lockstep_joining }}"
  loop_control: {loop_var: lockstep_host}
  when: inventory_hostname == lockstep_in_service[0]

- name: Remove servers
  ansible.builtin.command:
    argv: [lockstepctl, server, remove, "{{ item }}", --config, /etc/lockstep/lockstep.toml]
  loop: "{{ lockstep_leaving }}"
  when: inventory_hostname == lockstep_in_service[0]
  register: lockstep_removed

- name: Say what remains on the removed hosts
  ansible.builtin.debug:
    msg: "{{ item.stderr_lines + [lockstep_remains] }}"
  vars:
    lockstep_remains: >-
      Remove the package lockstep from the host of {{ item.item }}. That stops its monitor and its switchover unit.
  loop: "{{ lockstep_removed.results | default([]) | select('changed') | list }}"
  loop_control: {label: "{{ item.item }}"}

# This does not depend on the play's any_errors_fatal.
- name: Leave the files alone if a change has failed
  ansible.builtin.assert:
    that: lockstep_in_service[0] in ansible_play_hosts
    fail_msg: The server list could not be changed. See the error of {{ lockstep_in_service[0] }}.
    quiet: true
