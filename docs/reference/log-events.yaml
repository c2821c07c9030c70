# The meaning of each log event in the source. After a change, run: go test ./docs -run TestCodesPage -update

- title: Monitor
  entries:
    - names: [monitor_started, monitor_stopped, reconfigured, restarting_monitor]
      meaning: A reload keeps the locks, unless it restarts the monitor
    - names: [role_changed, handed_over, stepped_aside]
      meaning: Its role changed; it released the locks for a monitor that can fail over, or reaches the primary
    - names: [primary, no_primary, server_changed, fault, note]
      meaning: The view changed
    - names: [setting_changed]
      meaning: >-
        A pause or maintenance with [a reason or a time limit](../operate/maintenance.md#a-reason-and-a-time-limit) began or ended
    - names: [restore_noticed, lost_server_fenced]
      meaning: The cluster was closed after a restore, or a server that `recover` has left out was fenced
    - names: [servers_changed, membership_request]
      meaning: The server list changed, or a request for that was answered
    - names: [stood_still]
      meaning: The monitor was frozen for longer than a lease
    - names: [tls_fallback]
      meaning: The TLS handshake with a server failed, so the monitor [connects without TLS](../setup/security.md#tls-to-the-servers)
    - names: [quorum_warning]
      meaning: >-
        `majority_of_running` is unsafe in a partition
    - names: [lock_session_killed, release_failed]
      meaning: A foreign lock holder was killed; the primary lock could not be released
    - names: [disk_space, write_probe_failed, replication_user_refused, settings_unknown, unacknowledged_commits]
      meaning: Results of background checks
    - names: [state_unreadable, history_not_stored]
      meaning: A row of the state table is ignored; a write is retried
- title: Operations and repairs
  entries:
    - names: [operation_started, operation_step, operation_ended]
      meaning: With the operation's `id`
    - names: [operation_waiting]
      meaning: A step has waited for a second, or the `reason` for its wait has changed
    - names: [failover_acknowledged, low_disk_switchover_refused]
      meaning: From `auto_ack_after` and `switchover_on_low_disk`
    - names: [fence_command_started, fence_command_failed, fenced, fence_failed]
      meaning: >-
        [Fencing](../operate/tuning.md#fencing) by command, and of a minority
    - names: [commits_blocked, commits_let_go, events_enabled, promotion_sql_run, channels_started]
      meaning: Cleanup after an interrupted operation is pending, or done
    - names: [read_only_enforced, read_only_failed, semi_sync_enforced, acknowledger_changed, semi_sync_restored, max_connections_set, sync_binlog_restored]
      meaning: A setting was repaired, or could not be
    - names: [semi_sync_suspended, semi_sync_kept]
      meaning: The primary of a [pair](../setup/layouts.md#two-servers) goes on alone, or cannot
    - names: [commit_delay_set, commit_delay_removed, commit_delay_failed]
      meaning: The commit delay of [`max_catch_up`](../operate/throttling.md) began, ended, or could not be changed
    - names: [speed_limit_removed, speed_limit_failed]
      meaning: >-
        The [speed limit](../operate/throttling.md#large-rows-under-a-speed-limit) that a monitor of 0.7.0 had left on a replica was
        removed, or could not be removed. Only that release logs `speed_limit_set`
    - names: [binlog_rotated]
      meaning: A replica without a GTID index was told to start a new binary log, because the current one exceeded 64 MiB
    - names: [net_timeout_lowered]
      meaning: >-
        `slave_net_timeout` was [lowered](../special/own-settings.md#variables-that-the-monitor-changes) on a connected replica
    - names: [replica_detached]
      meaning: >-
        A replica that cannot rejoin was disconnected from a former primary, so that the former primary can be
        [healed](../operate/healing.md)
    - names: [reconnected, leftover_removed, commits_released]
      meaning: >-
        An IO thread was restarted, an unused channel removed, or a [lost acknowledgement](../runbooks/no-failover.md#all-commits-hang)
        made up for
    - names: [rebuild_command_started, rebuild_command_ended]
      meaning: The copy program ran
    - names: [rebuild_released, rebuild_unfinished, rebuild_spoilt]
      meaning: >-
        An abandoned rebuild had deleted nothing, may have, or must copy again. `rebuild_released` is also logged when a marked server
        is added again with new data
    - names: [clone_not_stopped, target_not_restored]
      meaning: A failed clone may still run, or have left replication stopped and `super_read_only` off
    - names: [errant_adopted]
      meaning: >-
        Errant transactions that [changed no data](../runbooks/errant.md#if-no-data-was-changed) were recorded on the primary as empty
        ones
    - names: [collision_passed]
      meaning: >-
        `gtid_strict_mode`, which a monitor of an earlier release had turned off on a MariaDB replica, could not be turned on again
    - names: [not_healed, flashback_detached]
      meaning: Healing failed; a server that needs a rebuild stopped receiving
- title: Daemon
  entries:
    - names: [listening, forwarding, socket_unused, accept_failed, http]
      meaning: State and errors of the listeners
    - names: [reloaded, reload_failed, restarting, restart_failed, certificate_reloaded, certificate_failed]
      meaning: After a failure the previous state stays
    - names: [config_warning, few_descriptors, notify_failed, log_lost]
      meaning: Problems with the configuration, `ulimit -n`, systemd or the log's reader
    - names: [audit]
      meaning: >-
        [A command](../setup/security.md#http-access) was received
    - names: [connection_refused, connections_cut, reply_withheld]
      meaning: A [port](../connect/ports.md) turned clients away
    - names: [connections_drained]
      meaning: A port [closed connections between transactions](../connect/ports.md#planned-work), for the `reason` given
    - names: [port_check_failed, port_drain_failed, port_login_failed]
      meaning: A port's own query or login failed
    - names: [hook_done, hook_retried, hook_failed, hook_dropped, hooks_late]
      meaning: Results of hooks; the last at shutdown
    - names: [registry_written, registry_withdrawn, registry_failed, registry_back]
      meaning: Consul, etcd and ZooKeeper
    - names: [haproxy_set, haproxy_failed, proxysql_set, proxysql_failed]
      meaning: Proxies
    - names: [proxysql_corrected]
      meaning: An [unsafe default](../connect/proxies.md#safe-settings) of ProxySQL was changed, as `setting` shows
    - names: [operation_traced, traces_failed, traces_back]
      meaning: Traces
    - names: [leadership_gained, leadership_lost, leadership_handed_over, election_problem]
      meaning: From the package [`leader`](../connect/go.md#leader-election)
