# Required: lockstep_package, the .deb on the control machine; and lockstep_admin_user and lockstep_admin_password,
# an account with all privileges on every server. The account is used for lockstepctl prepare and server add, and is not stored.

# The hosts of the cluster. A host's server and monitor are both named after it. Two variables of a host are optional:
#   lockstep_address          the DNS name or IP address by which the other hosts reach it; the default is its name in the inventory
#   lockstep_server_settings  further keys for its server, such as {site: berlin}
lockstep_hosts: "{{ groups['lockstep'] }}"
lockstep_database_port: 3306

# The names of the members that may be removed from the cluster, once the inventory lacks them.
lockstep_remove_servers: []

# The directory on the control machine with the passwords, key, tokens and certificates. Missing files are generated.
# To use your own authority, put ca.pem, HOST.pem and HOST.key there.
lockstep_secrets_dir: "{{ inventory_dir }}/secrets"

# Whether to restart the servers that have not loaded their drop-in, as a freshly installed one has not. If the cluster
# already replicates, the restarts move the primary, so connect the applications to port 4006 first.
lockstep_restart_servers: false
lockstep_database_service: mariadb
lockstep_drop_in: /etc/mysql/mariadb.conf.d/zz-lockstep.cnf

# Options of resolv.conf for the database server alone; "" for none. A failover waits for the replicas' name lookups.
lockstep_resolver_options: timeout:1

# When this host runs its automatic upgrades and their reboot, if you have turned those on: a value for systemd's OnCalendar.
# No two hosts may have the same time. With "", the role leaves the schedule to you.
lockstep_upgrade_time: "{{ '%02d:00 UTC' | format((4 + lockstep_hosts.index(inventory_hostname)) % 24) }}"

# Keys of [cluster.main] that add to or replace the recommended ones. See docs/reference/configuration.md.
lockstep_settings: {}

# Further tables for lockstep.toml, such as [[hook]]. The role reloads the monitors; docs/operate/upgrading.md lists
# the keys that need a restart instead. For mail (docs/setup/monitoring.md#mail), install curl on each host, and set:
#
# lockstep_extra_config: |
#   [[hook]]
#   name = "mail"
#   command = ["/usr/share/lockstep/hooks/mail.sh", "smtp://mail.example.com", "lockstep@example.com", "dba@example.com"]
#   events = ["alarm", "all_clear", "failover_done", "failover_failed"]
#   retries = 5
lockstep_extra_config: ""

# What lockstepctl init recommends for three or more servers, with the ports open to other hosts.
lockstep_recommended_settings:
  user: lockstep
  replication_user: lockstep_repl
  tls: preferred
  auto_failover: true
  auto_rejoin: true
  auto_ack_after: 2m
  silent_primary_delay: 3s
  auto_flashback: true
  salvage_dir: /var/lib/lockstep/salvage
  interval: 1s
  timeout: 2s
  enforce_read_only: true
  enforce_writable: after_restart
  write_probe: lockstep.heartbeat
  write_listen: ":4006"
  read_listen: ":4008"
  allow_remote: true
  hold_timeout: 30s
