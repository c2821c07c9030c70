# Through the socket unit, a monitor's next connection would start a server that an operator has stopped.
- name: Look for the socket unit
  ansible.builtin.systemd:
    name: "{{ lockstep_socket_unit }}"
  register: lockstep_socket

- name: Check that the server can do without the socket unit
  when: lockstep_socket.status.ActiveState == 'active'
  block:
    - name: Read bind-address
      ansible.builtin.shell: my_print_defaults --mysqld | sed -n 's/^--bind[-_]address=//p' | tail -n 1
      register: lockstep_bound
      check_mode: false
      changed_when: false

    - name: Refuse a server that would be unreachable after its next start
      ansible.builtin.assert:
        that: lockstep_bound.stdout is not match('(127[.][0-9.]+|localhost|::1)$')
        fail_msg: >-
          The server listens on the network only through {{ lockstep_socket_unit }}, which this role turns off. Change bind-address in
          its option files, and run the playbook again.
        quiet: true

# If only the extra socket remained, the server would listen on nothing else after its next start.
- name: Look for the extra socket unit
  ansible.builtin.systemd:
    name: "{{ lockstep_socket_unit | regex_replace('^mariadb', 'mariadb-extra') }}"
  register: lockstep_extra_socket

- name: Mask the socket units, which leaves a running server alone
  ansible.builtin.command: systemctl mask --now {{ item.name | quote }}
  loop: ["{{ lockstep_extra_socket }}", "{{ lockstep_socket }}"]
  loop_control: {label: "{{ item.name }}"}
  when: item.status.LoadState == 'loaded' or item.status.ActiveState == 'active'
