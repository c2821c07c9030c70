# The meaning of each code and log event in the source. After a change, run: go test ./docs -run TestCodesPage -update

- title: Faults
  intro: A fault is a problem for an operator to fix. Its code labels the metric `lockstep_faults`.
  groups:
    - title: Access
      entries:
        - names: [access_denied]
          meaning: >-
            The server runs, but the monitor gets error 1045, 1129, 1130 or 1698. On a new cluster, let `prepare` finish. Otherwise see
            [Access denied](../runbooks/README.md#access-denied)
        - names: [name_resolution]
          meaning: >-
            [Name lookups](../setup/layouts.md#host-names) fail or are slow on the monitor's host. If the fault belongs to one server, the
            monitor cannot reach that server. A switchover [is refused](../operate/maintenance.md#while-a-name-server-is-down)
            unless it is forced
        - names: [tls]
          meaning: The TLS handshake fails. Check the [certificates and keys](../setup/security.md#tls-to-the-servers)
        - names: [certificate_expiry]
          meaning: >-
            A certificate expires soon, or has expired. [Renew it](../operate/certificates.md). It is also a blocker if it has expired and a
            failover needs it
        - names: [too_many_connections]
          meaning: The server has no connection left for the monitor
        - names: [probe_failed]
          meaning: >-
            The monitor's query fails with the error that the message quotes, hangs in the state that the message quotes, or returns a
            value that [cannot be parsed](../runbooks/no-failover.md#unreadable-status)
        - names: [missing_privilege]
          meaning: The monitor lacks a privilege for monitoring. Run the printed `GRANT`
        - names: [cannot_operate]
          meaning: The monitor lacks a privilege for operations, or for this flashback or rebuild. Run the printed `GRANT`
        - names: [replication_unknown]
          meaning: The monitor may not read the replication status. Grant the privilege that the message names
        - names: [placeholder_password]
          meaning: An account still has the password `...` from `lockstepctl grants`
        - names: [no_new_connections]
          meaning: >-
            The server answers on existing connections, but a new one timed out within the last 10 s. Look for a binary log reader with a
            replica's `server_id`, slow name resolution, a full thread pool or a firewall
        - names: [proxy]
          meaning: A proxy or pooler answers. Configure the server's own address
        - names: [wait_timeout]
          meaning: A proxy or `init_connect` changes the timeout of the monitor's connection
        - names: [idle_closed]
          meaning: Something closes the monitor's connection while it is idle, which frees its locks
        - names: [replication_user]
          meaning: >-
            The server refuses the replication account. Correct the account and reload the daemon, which stops testing after two refusals
        - names: [replication_host]
          meaning: >-
            The replication account [does not cover the host](../setup/security.md#the-hosts-of-the-replication-account) of a server, or
            cannot replicate from that host. Follow the remedy. Until then, the cluster is not ready and a switchover is refused
        - names: [login_refused]
          meaning: The source has not accepted the replication account. Correct what the error names, or check `replication_password`
        - names: [replication_password]
          meaning: Use at most 32 bytes on MySQL and 96 on MariaDB, without 4-byte characters
        - names: [old_replication_password]
          meaning: The replica connected before the [password changed](../setup/security.md#change-a-password)
        - names: [proxy_protocol]
          meaning: The server refuses the [PROXY header](../connect/ports.md#client-addresses)
    - title: Monitors
      entries:
        - names: [too_few_servers]
          meaning: Too few servers answer for a [majority](../runbooks/majority-lost.md)
        - names: [too_many_monitors]
          meaning: The cluster has more monitors than [one of them can see](../start/how-it-works.md#several-monitors)
        - names: [report_unreadable]
          meaning: >-
            A secondary cannot read [what the primary monitor reports](../start/how-it-works.md#roles), so its readiness is unknown. Run
            `lockstepctl explain` on the primary monitor
        - names: [lost_server]
          meaning: >-
            A server that `recover` has left out [is back](../runbooks/majority-lost.md#when-the-site-returns). Add it again, or remove it
        - names: [awaits_recover]
          meaning: >-
            The servers were [restored from a backup](../operate/backups.md#point-in-time-recovery), or `recover` was interrupted. Run
            `lockstepctl recover`
        - names: [forged_server_lock]
          meaning: An [untrusted account](../runbooks/majority-lost.md#lock-held-by-another-client) holds the server lock
        - names: [forged_primary_lock]
          meaning: An [untrusted account](../runbooks/majority-lost.md#lock-held-by-another-client) holds the primary lock
        - names: [other_cluster]
          meaning: >-
            A server [belongs to another cluster](../setup/security.md#the-clusters-identity-and-key), or has a server list that is a copy,
            is invalid or is not signed
        - names: [other_configuration]
          meaning: Another monitor has different servers, votes, quorum or timing
        - names: [pair_quorum]
          meaning: A pair has grown, and still has `majority_of_running`. [Remove `quorum`, or confirm it](../operate/topology.md#add-a-server)
        - names: [proxysql_unsafe]
          meaning: A ProxySQL that the daemon drives can [repeat a write or kill a commit](../connect/proxies.md#safe-settings)
        - names: [displaced_monitor]
          meaning: This monitor [took the locks from MaxScale](../setup/migrating.md#from-maxscale). Set `auto_failover` or `passive`
        - names: [same_server]
          meaning: A server is configured twice. It votes once
        - names: [state_not_kept]
          meaning: >-
            The [state table](../start/how-it-works.md#glossary) cannot be read or written. Pauses and blocks apply to this monitor
            only, and rebuilds and rejoins can be refused. Check the monitor's privileges. On a MySQL replica, the write also waits for
            locks, long transactions and writes to [non-transactional tables](../runbooks/rejoin-refused.md#converting-the-tables)
        - names: [state_not_read]
          meaning: A new primary monitor has not read the state table yet. Until then, it only keeps replicas read-only
    - title: The primary
      entries:
        - names: [commits_wait]
          meaning: >-
            Too few semi-sync replicas are connected: start one. If replicas are connected but have acknowledged nothing for 10 s, the
            monitor [releases the commits or replaces the primary](../runbooks/no-failover.md#all-commits-hang). Do not shut the primary down
            cleanly: that commits the waiting transactions on this server alone
        - names: [read_only_primary]
          meaning: >-
            Start the server that it [waits for](../runbooks/no-failover.md#after-a-restart-of-all-servers), if it names one. Let an
            [interrupted reset](../runbooks/replication.md#if-the-reset-is-interrupted) finish. During a pause, or if an operator has
            [stopped the writes](../operate/maintenance.md#making-the-cluster-read-only), run `lockstepctl resume`.
            Otherwise `SET GLOBAL read_only=0`, or set `enforce_writable`
        - names: [semi_sync_lost]
          meaning: >-
            The primary has restarted, or another tool has promoted it, with semi-sync off. Run the fault's statements. With `auto_rejoin`,
            `enforce_read_only` or `enforce_writable`, the monitor does that itself
        - names: [semi_sync_suspended]
          meaning: A failover or `recover` [turned semi-sync off](../operate/failover.md#acknowledgements). Bring a replica back
        - names: [semi_sync_off]
          meaning: >-
            Semi-sync is set up, but is off on the primary: turn it on, or set `move_semi_sync = false`.
            Or a pair has grown enough for semi-sync, and `silent_primary_delay` needs it: run `prepare` again, or remove that key
        - names: [events_stopped]
          meaning: The primary has [scheduled events](../operate/failover.md#scheduled-events), and `event_scheduler` is not `ON`
        - names: [binlog_rollover]
          meaning: The primary is near or past its [millionth binary log](../runbooks/replication.md#the-millionth-binary-log), where semi-sync stops waiting
        - names: [not_all_logged]
          meaning: >-
            Replicas lack what `binlog_do_db` or `binlog_ignore_db` leaves out. Remove it and rebuild them, or name it in `may_differ`
        - names: [unacknowledged_commits]
          meaning: >-
            A server has confirmed commits that no other has, as after a [`KILL` or a shutdown](guarantees.md#killed-commits), or
            [while semi-sync was off](guarantees.md#after-semi-sync-was-off). Bring that server
            back so that a replica fetches them; on a former primary, [save them](../runbooks/errant.md)
        - names: [binlog_closed]
          meaning: The server has [turned its binary log off](../runbooks/replication.md#a-closed-binary-log) after an error
        - names: [write_probe]
          meaning: The probe itself fails, for example because its table is missing
        - names: [primary_busy]
          meaning: Commits wait behind a [large commit](../operate/failover.md#large-commits), or for a slow `fsync` of MySQL's binary log
        - names: [writes_locked]
          meaning: A session holds a [global read lock](../operate/backups.md). Wait, or kill it
    - title: Replicas
      entries:
        - names: [not_replicating]
          meaning: A channel has [stopped or failed](../runbooks/replication.md), or points to the server's own address
        - names: [not_joined]
          meaning: >-
            The server does not replicate. It [cannot rejoin](../runbooks/rejoin-refused.md#rejoin-refused), or an operator has
            [stopped or detached it](../runbooks/replication.md#replication-that-you-have-stopped)
        - names: [unused_channel]
          meaning: An operator has left a stopped channel to another member on the primary. Remove it with the fault's statement, or start it
        - names: [not_read_only]
          meaning: A statement or a waiting commit [keeps the server writable](../runbooks/rejoin-refused.md#rejoin-refused)
        - names: [lacks_own]
          meaning: A former primary has lost its own last transactions, and would skip them. Rebuild it
        - names: [not_healed]
          meaning: >-
            [Healing](../operate/healing.md) is blocked or has failed. The message names the obstacle
        - names: [rejoin_failed]
          meaning: The last rejoin has failed, and will be repeated. See `lockstepctl history`
        - names: [errant]
          meaning: The server has [transactions that the primary never had](../runbooks/errant.md)
        - names: [no_history]
          meaning: The server was [restored](../operate/backups.md#after-restoring-a-backup) without `gtid_binlog_state`
        - names: [position_unsure]
          meaning: >-
            The server's binary log is ahead of `gtid_slave_pos`, so it could apply transactions twice. After a replay of binary
            logs, set the position as the refusal says; after a restore, rebuild it. `rejoin --force` trusts its position
        - names: [reused_gtids]
          meaning: >-
            The server has other transactions than the primary under the same GTIDs, or it [had a
            filter](../operate/failover.md#ineligible-servers). It is drained, and is not promoted or copied. Rebuild it, or compare its
            tables and use `rejoin --force`
        - names: [unlogged_rows]
          meaning: >-
            The server may differ from the primary by rows that were committed while a [binary log was
            closed](../runbooks/replication.md#a-closed-binary-log), or that a crash or a killed statement left in [non-transactional
            tables](../runbooks/rejoin-refused.md#non-transactional-tables). The replica is drained. Rebuild it, or make its tables equal
            and `rejoin --force`
        - names: [damaged_table]
          meaning: >-
            A table is [marked as crashed](../runbooks/rejoin-refused.md#damaged-tables). The server is not promoted until the table is repaired
        - names: [tables_unchecked]
          meaning: >-
            The monitor's account could not see the [non-transactional tables](../runbooks/rejoin-refused.md#non-transactional-tables) of a
            restarted former primary. Compare them and run `ack`, or rebuild the server
        - names: [writable_beside_primary]
          meaning: A [second server is writable](../runbooks/split.md)
        - names: [fence_failed]
          meaning: A former primary has come back writable, and could not be set read-only. [Keep clients off it](../runbooks/split.md)
        - names: [applier_waits]
          meaning: >-
            A replica has the primary side of semi-sync on, so its applier waits for an acknowledgement. The primary monitor turns that side
            off if it has a `replication_user` and `move_semi_sync` is on. If the fault stays, run its statement
        - names: [acknowledges_in_vain]
          meaning: A delayed or filtered replica acknowledges, and could block a failover. Turn its semi-sync off
        - names: [replication_tls]
          meaning: >-
            A `replication_tls` key is [not in effect](../setup/servers.md#after-changing-the-configuration), which can leave the readiness
            unknown. Run `prepare` again
        - names: [semi_sync_plugin]
          meaning: A MySQL replica lacks one of the two semi-sync plugins, and is not promoted. Run `prepare` again
        - names: [unlike_primary]
          meaning: Applications would notice its settings. Match the primary's, or name them in `may_differ`
        - names: [slow_to_stop]
          meaning: >-
            `slave_net_timeout` is over 15 s, which [slows a failover](../operate/failover.md#what-slows-a-failover-down). Run `prepare`
        - names: [drained]
          meaning: >-
            An operator has [drained](../operate/maintenance.md#pauses-and-run-time-settings) the server, or it has a
            [filter](../operate/failover.md#ineligible-servers). Only `explain` uses this code
        - names: [external_source]
          meaning: The server replicates from [outside the cluster](../operate/topology.md#external-replication)
        - names: [undone_elsewhere]
          meaning: >-
            [Readers outside the configuration](../operate/healing.md#other-readers-of-the-binary-log) may keep transactions that a
            flashback has undone. Check them, then run `lockstepctl ack`
        - names: [rebuild_unfinished]
          meaning: A rebuild or flashback was [interrupted](../operate/rebuild.md#interruptions) or has failed
    - title: Any server
      entries:
        - names: [binlog_format]
          meaning: The server logs statements. Set `binlog_format=ROW`
        - names: [not_durable]
          meaning: The server lacks the [flush settings](../setup/servers.md#power-failure)
        - names: [duplicate_server_id]
          meaning: Two servers have the same `server_id`
        - names: [duplicate_server_uuid]
          meaning: Two MySQL servers have the same `server_uuid`
        - names: [gtid_mode]
          meaning: MySQL's GTIDs are off. Run `prepare`
        - names: [offline_mode]
          meaning: MySQL's `offline_mode` keeps clients and replicas from logging in. The server gets no readers; on the primary, writes stop without an automatic failover
        - names: [starts_writable]
          meaning: On MySQL, a persisted value overrides my.cnf. Run `RESET PERSIST read_only`
        - names: [max_connections]
          meaning: The server refuses new clients
        - names: [disk_low]
          meaning: The [free space](../runbooks/replication.md#disk-low) is below `min_free_disk`
        - names: [disk_full]
          meaning: >-
            The server [waits for disk space](../runbooks/replication.md#disk-low). This is not detected on MariaDB 10.5 or before MySQL
            8.0.22
        - names: [disk_unknown]
          meaning: The free space [cannot be measured](../runbooks/replication.md#disk-low)
        - names: [unsupported]
          meaning: The server runs Galera, Group Replication or an [unsupported version](versions.md)
        - names: [read_only_no_admin]
          meaning: >-
            `read_only=NO_LOCK_NO_ADMIN` blocks the state table. Use `ON`
        - names: [binlog_storage_engine]
          meaning: >-
            `binlog_storage_engine=innodb` is [not supported](versions.md#differences-between-versions)

- title: Blockers
  intro: >-
    A blocker is a reason why the cluster is not [ready](../start/how-it-works.md#failover-readiness): a refusal of the failover, a fault of
    a server that it needs, or one of these.
  groups:
    - title: Not ready
      entries:
        - names: [auto_failover_off]
          meaning: This monitor has `auto_failover` off
        - names: [holder_cannot_fail_over]
          meaning: The primary monitor has `auto_failover` off
        - names: [paused]
          meaning: An operator has paused automatic operations. Run `lockstepctl resume`
        - names: [failover_block]
          meaning: A recent failover [blocks the next one](../operate/failover.md#flapping-and-the-second-failover). Run `lockstepctl ack`
        - names: [max_failovers]
          meaning: The daemon has reached `max_failovers`. Run `lockstepctl ack`
        - names: [no_primary_monitor]
          meaning: No monitor holds the [majority](../runbooks/majority-lost.md)
        - names: [no_quorum]
          meaning: Too few votes are left without the primary. Add a third server, or use `majority_of_running`
        - names: [primary_in_maintenance]
          meaning: A primary in maintenance is not replaced. End the maintenance
        - names: [replica_may_be_ahead]
          meaning: >-
            A replica may get the last transaction and cannot [pass it on](../operate/failover.md#ineligible-servers). Fix it, move it below
            another, or keep it from acknowledging
        - names: [replica_may_not_follow]
          meaning: >-
            With [shared filters](../operate/failover.md#ineligible-servers), the successor could refuse a replica that has to acknowledge.
            Complete its binary log, and replicate an unfiltered write in each GTID domain
        - names: [no_acknowledger]
          meaning: Too few [semi-sync replicas](../operate/failover.md#acknowledgements) would remain
        - names: [unknown_acknowledger]
          meaning: A semi-sync client is not a configured replica. Configure it, or turn its semi-sync off
        - names: [lock_kept]
          meaning: A client has locked a replica, and `keep_connections` may spare it
        - names: [long_statement]
          meaning: The successor, or a replica that must acknowledge and cannot be interrupted, has been in one transaction for 10 s
        - names: [data_may_differ]
          meaning: The successor ignores replication errors. Remove the setting and compare the data
        - names: [relay_log_discarded]
          meaning: >-
            `relay_log = "proceed"` is set
    - title: Readiness unknown
      entries:
        - names: [holder_unknown]
          meaning: This monitor cannot tell whether the holder of the locks, such as a MaxScale, would fail over. Ask the holder
        - names: [login_unverified]
          meaning: >-
            `replication_user` cannot log in from the monitor's host, or lacks `REPLICATION SLAVE`. Allow that host, and make a client
            certificate readable there
        - names: [replica_unobserved]
          meaning: A server may be running, and the monitor cannot log in
        - names: [outage]
          meaning: Nothing else blocks, but no primary accepts writes
        - names: [not_checked]
          meaning: >-
            The monitor has just started, or a check has not answered yet. The check of a former primary's tables can take 10 minutes

- title: Refusals
  intro: >-
    A refusal is a reason why an operation does not start. `--force` overrides those marked †, if the message says so. Forcing a failover
    can lose transactions.
  groups:
    - title: Any operation
      entries:
        - names: [no_replication_user]
          meaning: Set `replication_user` on all monitors, and reload
        - names: [no_primary]
          meaning: >-
            The primary is unknown: see [Primary lost](../runbooks/no-failover.md#primary-lost)
        - names: [no_such_server]
          meaning: The cluster has no server of that name
        - names: [is_primary]
          meaning: The named server is the primary
        - names: [not_a_replica]
          meaning: The named server does not replicate from the primary
        - names: [target_down]
          meaning: The named server does not answer
        - names: [primary_down]
          meaning: The primary does not answer. Use `failover`
        - names: [primary_up]
          meaning: >-
            The primary answers. Use `switchover`, or `--force` if it
            [does not serve](../operate/failover.md#a-primary-that-answers-but-does-not-serve)
        - names: [rolling_in_progress]
          meaning: Another run of `lockstepctl rolling` [holds the cluster](../operate/maintenance.md#if-a-run-stops)
        - names: [too_early]
          meaning: The monitor needs newer probes. Repeat the command
        - names: [statement_pending]
          meaning: >-
            The server is still executing a replication statement of an earlier operation, usually because a client's lock blocks its SQL
            thread. The rejoin follows when that statement has ended
        - names: [maintenance]
          forcible: true
          meaning: The server is in maintenance
        - names: [rebuilding]
          meaning: The server's rebuild is unfinished
        - names: [witness]
          meaning: The server is a [witness](../setup/layouts.md#a-witness-without-data), which never replicates and is never promoted
        - names: [external_default]
          meaning: The default channel has an [external source](../operate/topology.md#external-replication)
        - names: [several_sources]
          meaning: The server has several replication channels
    - title: Choosing a primary
      entries:
        - names: [no_candidate]
          meaning: >-
            [No server is eligible](../runbooks/no-failover.md#no_candidate)
        - names: [unfit]
          forcible: true
          meaning: The named server is [ineligible](../operate/failover.md#ineligible-servers)
        - names: [down]
          meaning: The server does not answer
        - names: [must_not]
          meaning: The server has `promotion = "must_not"`
        - names: [detached]
          meaning: >-
            The server had [stopped replicating](../operate/topology.md#detaching-a-replica), and was writable or had written, while the
            primary still served
        - names: [other_site]
          meaning: The server is in another site, and `same_site_only` is set
        - names: [other_flavor]
          meaning: One server is MariaDB and the other MySQL
        - names: [no_binlog]
          meaning: The server lacks `log_bin` or `log_slave_updates`
        - names: [no_gtid]
          meaning: The server [does not replicate by GTID](../runbooks/no-failover.md#a-replica-without-gtids). Run `prepare` while the primary runs
        - names: [filtered]
          meaning: The server has a replication filter
        - names: [delayed]
          meaning: The server is a delayed replica. End the delay so that it [keeps its relay log](../runbooks/no-failover.md#applying-a-relay-log)
        - names: [until]
          meaning: The server replicates with `UNTIL`
        - names: [joining]
          meaning: The server is being [added](../operate/topology.md#add-a-server)
        - names: [leaving]
          meaning: The server is being removed
        - names: [unknown_to_monitor]
          meaning: Another monitor's list lacks the server
        - names: [purged]
          meaning: >-
            The server has purged binary logs that another server needs, or it [lacks transactions that the primary cannot
            send](../runbooks/replication.md#transactions-that-no-binary-log-has). `failover --force` loses those
    - title: Failover
      entries:
        - names: [not_safe_yet]
          forcible: true
          meaning: The old primary may still run. Wait, or force if you know that it is down
        - names: [cannot_revoke]
          meaning: >-
            `silent_primary_delay` [does not apply](../operate/failover.md#when-the-delay-does-not-apply). The failover starts
            when the primary's locks have expired
        - names: [promoted_already]
          meaning: Another server is writable and complete. Name it, or set it read-only
        - names: [behind]
          forcible: true
          meaning: >-
            Another replica has more than the named one, or the successor must first fetch transactions from the failed primary
        - names: [replica_ahead]
          forcible: true
          meaning: A replica has more transactions, and [cannot pass them on](../runbooks/no-failover.md#a-delayed-replica-is-ahead)
        - names: [replica_ahead_down]
          forcible: true
          meaning: A replica that has more transactions is down. Start it; a restarted MariaDB keeps only what it had applied
        - names: [elsewhere_ahead]
          forcible: true
          meaning: >-
            A server that is no replica has more transactions, and [may be the real
            primary](../runbooks/split.md#choosing-between-two-primaries)
        - names: [diverged]
          forcible: true
          meaning: Two servers each have what the other lacks. Compare them, and name one
        - names: [relay_log]
          forcible: true
          meaning: >-
            The candidate is still applying, and `relay_log = "abort"`. For a reset, rejoin or rebuild: a relay log that would be deleted
            has transactions that the primary lacks. [Apply them first](../runbooks/replication.md#relay-logs)
        - names: [thrown_away]
          forcible: true
          meaning: A replica has discarded its relay log, and no reachable server has those transactions. Start the primary
        - names: [relay_log_lost]
          forcible: true
          meaning: >-
            A replica has restarted and [discarded its relay log](../runbooks/no-failover.md#after-a-restart-of-all-servers). Start the
            primary
        - names: [acknowledger_down]
          forcible: true
          meaning: >-
            A replica that is down [may have the last commits](../runbooks/no-failover.md#after-a-restart-of-all-servers). Start it or the
            primary
        - names: [stale]
          forcible: true
          meaning: Every replica is more than `max_loss` behind. Start the primary
    - title: Switchover
      entries:
        - names: [not_receiving]
          meaning: The target does not replicate. [Start its replication](../runbooks/replication.md#lag-or-stopped-replication)
        - names: [lagging]
          meaning: The server lags. A switchover that cannot wait for its target accepts a lag of at most `switchover_timeout`
        - names: [cannot_commit]
          forcible: true
          meaning: The target's disk is full, it is in `offline_mode`, or too few replicas could acknowledge its commits
        - names: [low_disk]
          forcible: true
          meaning: The target's free space is below `min_free_disk`
        - names: [backup]
          forcible: true
          meaning: A [backup](../operate/backups.md) runs on the primary
        - names: [locked]
          forcible: true
          meaning: A backup has locked the target or, for a reset, any server
        - names: [primary_locked]
          forcible: true
          meaning: A backup has locked the primary
        - names: [schema_change]
          forcible: true
          meaning: >-
            `pt-online-schema-change`, `gh-ost` or an `ALTER` older than `switchover_timeout` runs. A table `_NAME_new` or `_NAME_gho`
            counts for an hour after its last change: drop a leftover's triggers, then the table
        - names: [prepared]
          forcible: true
          meaning: >-
            MySQL can commit prepared XA transactions on a read-only server. End them (`XA RECOVER`), or force and commit them on the new
            primary only
    - title: Rejoin, relocate, reset
      entries:
        - names: [already_joined]
          forcible: true
          meaning: The server replicates from the primary already
        - names: [already_below]
          meaning: The replica has that source already
        - names: [gtid]
          meaning: The source has purged what the server needs, or their positions are incompatible. Rebuild the server
        - names: [empty]
          forcible: true
          meaning: >-
            The server shows no transaction: it is new, or its binary logs were deleted. Rebuild it; force only if the binary logs go back
            to the first write
        - names: [binlog_unsynced]
          forcible: true
          meaning: >-
            Without `sync_binlog=1`, its tables may have changes that its binary log has lost. Rebuild it; force if its host did not crash
        - names: [binlogs_unread]
          forcible: true
          meaning: >-
            The source's binary logs could not all be searched for [gaps](../runbooks/replication.md#a-gap-in-a-binary-log). Repeat
            the command; purge a damaged file
        - names: [cycle]
          meaning: The new source is below the replica
        - names: [newer_version]
          meaning: The new source is of a later release series
        - names: [not_applying]
          meaning: The replica's SQL thread is stopped or has `UNTIL`
        - names: [source_not_replicating]
          meaning: The new source does not replicate. Repair it, or choose another
        - names: [unfit_relay]
          meaning: The new source, or a relay above it, is filtered, delayed or in maintenance, or lacks `log_slave_updates`
        - names: [last_candidate]
          forcible: true
          meaning: No promotable replica would remain directly below the primary
        - names: [server_down]
          forcible: true
          meaning: A reset would miss a server that is down
        - names: [data_differ]
          forcible: true
          meaning: A reset would hide a difference between the servers. Compare the data
    - title: Rebuild and flashback
      entries:
        - names: [no_rebuild_method]
          meaning: A [rebuild](../operate/rebuild.md) needs an administrator's login. Give `-u admin -p`
        - names: [no_clone_plugin]
          meaning: A MySQL server lacks the clone plugin. Run `prepare`
        - names: [no_salvage_dir]
          meaning: A flashback needs `salvage_dir`
        - names: [not_innodb]
          meaning: >-
            The [clone plugin](../operate/rebuild.md#mysql-the-clone-plugin) would empty the named tables. Convert them to InnoDB, or set
            `rebuild_command`
        - names: [no_donor]
          meaning: No replica can be copied. Name the primary with `--from`
        - names: [donor_lags]
          forcible: true
          meaning: The donor lags by more than `lag_limit`. Name another with `--from`, which forcing needs too
        - names: [unacknowledged]
          meaning: The donor's commits hang, or the primary's would without the server. Turn semi-sync off there until the rebuilt server replicates. `--force` overrides only the second case
        - names: [only_there]
          forcible: true
          meaning: The server has transactions that the primary lacks. [Save them](../runbooks/errant.md) first
        - names: [data_unknown]
          forcible: true
          meaning: The server does not answer, so it may have transactions that the primary lacks
        - names: [has_clients]
          forcible: true
          meaning: The server has clients. Drain it
        - names: [has_replicas]
          meaning: A replica still points to the server. Rejoin that replica first
        - names: [vote_needed]
          meaning: The majority cannot spare the server. Start the other servers first
        - names: [not_reversible]
          meaning: A flashback is impossible. Grant a missing privilege, or rebuild
        - names: [flashback_lost]
          meaning: An interrupted flashback cannot be continued. Rebuild the server
        - names: [is_replica]
          meaning: A flashback is only for a former primary that has not rejoined. Rebuild the server
        - names: [not_inspected]
          meaning: The binary log could not be read, or `salvage_dir` written
        - names: [not_deposed]
          forcible: true
          meaning: >-
            There is no record that a failover replaced this server; such records need `salvage_dir`. If the server lost transactions in a
            crash and then took writes, rebuild it. Otherwise use `--force`
        - names: [confirmed]
          meaning: >-
            A client [may have seen a transaction commit](../operate/healing.md#confirmed-commits), so healing leaves the server to
            you
        - names: [modified]
          meaning: The server has transactions that it did not write as the primary, so healing leaves it to you

- title: Log events
  intro: >-
    Each log line names its event in `event`. The [events of hooks](hooks.md#events) are logged too. Alert on the level `error`.
  events: true
  groups:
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
            [Fencing](../operate/failover.md#fencing) by command, and of a minority
        - names: [commits_blocked, commits_let_go, events_enabled, promotion_sql_run, channels_started]
          meaning: Cleanup after an interrupted operation is pending, or done
        - names: [read_only_enforced, read_only_failed, semi_sync_enforced, acknowledger_changed, semi_sync_restored, max_connections_set, sync_binlog_restored]
          meaning: A setting was repaired, or could not be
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
            `slave_net_timeout` was [lowered](../setup/servers.md#variables-that-the-monitor-changes) on a connected replica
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
            A MariaDB replica that a [harmless statement](../runbooks/errant.md#if-no-data-was-changed) had stopped with error 1950 was
            started again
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
        - names: [operation_traced, traces_failed, traces_back]
          meaning: Traces
        - names: [leadership_gained, leadership_lost, leadership_handed_over, election_problem]
          meaning: From the package [`leader`](../connect/go.md#leader-election)
