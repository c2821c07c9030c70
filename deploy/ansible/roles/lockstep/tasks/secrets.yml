# New secrets would lock the monitors out of a cluster that is in service.
- name: Look for an earlier set-up
  ansible.builtin.stat:
    path: /etc/lockstep/{{ item }}
    checksum_algorithm: sha256
  loop: [lockstep.toml, main.key]
  register: lockstep_found
  no_log: true

- name: Refuse a host that was set up with other secrets
  ansible.builtin.assert:
    that: >-
      (lockstep_secrets_dir ~ '/cluster_id') is file and
      (lockstep_secrets_dir ~ '/main.key') is file and lockstep_found.results[1].stat.checksum | default('')
      == lookup('file', lockstep_secrets_dir ~ '/main.key', rstrip=false) | hash('sha256')
    fail_msg: >-
      This host is configured already, but not with the key and the cluster_id in {{ lockstep_secrets_dir }}. Restore that directory,
      or set lockstep_secrets_dir to the directory of the first run. Nothing was changed.
    quiet: true
  when: lockstep_found.results | selectattr('stat.exists') | list | length > 0

- name: Generate the missing secrets on the control machine
  ansible.builtin.command:
    argv:
      - sh
      - "{{ role_path }}/files/make-secrets.sh"
      - "{{ lockstep_secrets_dir }}"
      - "{{ item }}"
      - "{{ hostvars[item].lockstep_address | default(item) }}"
      - "{{ lookup('ansible.builtin.first_found', lockstep_package) }}"
  loop: "{{ lockstep_hosts }}"
  delegate_to: localhost
  become: false
  run_once: true
  register: lockstep_generated
  changed_when: lockstep_generated.stdout != ''
