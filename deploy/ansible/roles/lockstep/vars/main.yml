# What the inventory says about each host: the name of its server and monitor, their addresses, and the server's further keys.
lockstep_servers: >-
  {%- set servers = {} -%}
  {%- for host in lockstep_hosts -%}
    {%- set address = hostvars[host].lockstep_address | default(host) -%}
    {%- set prefix = '[' ~ address ~ ']:' if ':' in address else address ~ ':' -%}
    {%- set _ = servers.update({host: {
      'name': host | replace(':', '-') if host is search('^[0-9.]+$|:') else hostvars[host].inventory_hostname_short,
      'address': prefix ~ lockstep_database_port,
      'url': 'https://' ~ prefix ~ '8990',
      'settings': hostvars[host].lockstep_server_settings | default({}),
    }}) -%}
  {%- endfor -%}
  {{ servers }}
lockstep_server: "{{ lockstep_servers[inventory_hostname] }}"
lockstep_names: "{{ lockstep_servers.values() | map(attribute='name') | list }}"
lockstep_socket_unit: "{{ lockstep_database_service | regex_replace('[.]service$', '') }}.socket"
lockstep_switchover_unit: lockstep-switchover@{{ lockstep_server.name }}.service

# The options with which lockstepctl reads the administrator's password from standard input.
lockstep_as_admin: [--config, /etc/lockstep/lockstep.toml, --user, "{{ lockstep_admin_user }}", --password-file, "-"]
