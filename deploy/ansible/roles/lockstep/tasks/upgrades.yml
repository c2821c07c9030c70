# Writes stop while two servers are down. Nothing here turns upgrades or reboots on.
- name: Refuse a time that would disable the timer
  ansible.builtin.command:
    argv: [systemd-analyze, calendar, "{{ lockstep_upgrade_time }}"]
  when: lockstep_upgrade_time != ''
  check_mode: false
  changed_when: false

- name: Give this host its own time for upgrades and their reboot
  ansible.builtin.template:
    src: "{{ item | basename }}"
    dest: "{{ item | dirname }}/"
    mode: "0644"
  loop:
    - /etc/systemd/system/apt-daily-upgrade.timer.d/lockstep.conf
    - /etc/apt/apt.conf.d/99lockstep
  register: lockstep_staggered

# A running timer would fire at once, on several hosts, if its new time has passed since its last run.
- name: Load the new time while the timer is stopped
  ansible.builtin.shell: |
    set -e
    state=$(systemctl is-active apt-daily-upgrade.timer) && systemctl stop apt-daily-upgrade.timer
    systemctl daemon-reload
    [ "$state" != active ] || systemctl start apt-daily-upgrade.timer
  when: lockstep_staggered is changed
