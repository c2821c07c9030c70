- name: Check the variables
  ansible.builtin.assert:
    that: [lockstep_package is defined, lockstep_admin_user is defined, lockstep_admin_password is defined, lockstep_hosts | length >= 3]
    fail_msg: Set lockstep_package, lockstep_admin_user and lockstep_admin_password, and list at least three hosts.
    quiet: true

- name: Check the names
  ansible.builtin.assert:
    that: lockstep_names | map('lower') | unique | list | length == lockstep_hosts | length
    fail_msg: Host names must differ before their first dot. Rename the hosts in the inventory, and set lockstep_address for them.
    quiet: true
  run_once: true

- name: Compare the inventory with the cluster
  ansible.builtin.import_tasks: compare.yml

- name: Generate the secrets
  ansible.builtin.import_tasks: secrets.yml

- name: Turn the server's socket unit off
  ansible.builtin.import_tasks: socket.yml

- name: Stagger the automatic upgrades
  ansible.builtin.import_tasks: upgrades.yml

- name: Install the package
  ansible.builtin.import_tasks: install.yml

# The files come afterwards: a server that they list too early has a vote that no monitor can get.
- name: Add and remove servers
  ansible.builtin.include_tasks: members.yml
  when: lockstep_in_service | length > 0 and not ansible_check_mode

- name: Configure the monitor
  ansible.builtin.import_tasks: configure.yml

- name: Restart the servers of a new cluster
  ansible.builtin.include_tasks: create.yml
  when: lockstep_in_service | length == 0 and not ansible_check_mode

- name: Prepare the servers and start the monitors
  ansible.builtin.import_tasks: prepare.yml
  when: not ansible_check_mode
