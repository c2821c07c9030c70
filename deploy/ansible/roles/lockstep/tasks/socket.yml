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

- name: Mask the socket unit, which leaves a running server alone
  ansible.builtin.command: systemctl mask --now {{ lockstep_socket_unit | quote }}
  when: lockstep_socket.status.LoadState == 'loaded' or lockstep_socket.status.ActiveState == 'active'
