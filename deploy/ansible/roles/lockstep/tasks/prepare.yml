- name: Prepare the servers
  ansible.builtin.command:
    argv: "{{ ['lockstepctl', 'prepare', '--apply', '--output', 'json'] + lockstep_as_admin }}"
    stdin: "{{ lockstep_admin_password }}"
  run_once: true
  no_log: true
  register: lockstep_prepare
  failed_when: false # the next task shows the error, which no_log would hide
  changed_when: lockstep_prepare.rc == 0 and (lockstep_prepare.stdout | from_json).applied | length > 0

- name: Stop if the servers cannot be prepared
  ansible.builtin.fail:
    msg: "{{ lockstep_prepare.stderr }}" # lockstepctl masks the secrets in its messages
  when: lockstep_prepare.rc != 0

- name: Read the result
  ansible.builtin.set_fact:
    lockstep_drop_ins: "{{ (lockstep_prepare.stdout | from_json).drop_ins or [] }}"
    lockstep_to_do: "{{ (lockstep_prepare.stdout | from_json).manual or [] }}"

- name: Stop if an operator has to act first
  ansible.builtin.fail:
    msg: "{{ lockstep_to_do }}"
  when: lockstep_to_do | length > 0

- name: Install the server's drop-in
  ansible.builtin.copy:
    content: "{{ item.text }}"
    dest: "{{ lockstep_drop_in }}"
    mode: "0644"
  loop: "{{ lockstep_drop_ins | selectattr('server', 'eq', lockstep_server.name) | list }}"
  loop_control: {label: "{{ item.server }}"}

- name: Start the monitor
  ansible.builtin.systemd:
    name: lockstepd
    enabled: true
    state: started

- name: Wait for a primary monitor
  ansible.builtin.command: lockstepctl wait primary-monitor
  changed_when: false

- name: Ask whether an operator has masked the switchover unit
  ansible.builtin.command: systemctl is-enabled {{ lockstep_switchover_unit | quote }}
  register: lockstep_switchover
  changed_when: false
  failed_when: false

# Never "restarted", which would switch over.
- name: Switch over whenever this host's server stops
  ansible.builtin.systemd:
    name: "{{ lockstep_switchover_unit }}"
    enabled: true
    state: started
  when: lockstep_switchover.stdout is not match('masked')

- name: Load the drop-ins
  when: lockstep_drop_ins | rejectattr('loaded') | list | length > 0
  run_once: true
  block:
    - name: Restart the servers
      ansible.builtin.include_tasks: restart.yml
      when: lockstep_restart_servers | bool

    - name: Say what remains
      ansible.builtin.debug:
        msg: >-
          The servers have not loaded their drop-ins, so a failed primary would accept writes when it restarts. Connect the
          applications to port 4006, and then run this playbook with -e lockstep_restart_servers=true.
      when: not lockstep_restart_servers | bool

- name: Ask for the state of the cluster
  ansible.builtin.command: lockstepctl status
  run_once: true
  register: lockstep_status
  changed_when: false
  failed_when: lockstep_status.rc > 1 # 1 is a warning

- name: Show the state of the cluster
  ansible.builtin.debug:
    msg: "{{ lockstep_status.stdout }}"
  run_once: true
