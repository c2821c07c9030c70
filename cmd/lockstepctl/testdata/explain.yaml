cluster: shop
diagnoses:
  - code: lagging
    server: s3
    happened: s3 is 43s behind the primary.
    means: It gets no new readers until it has caught up. Writes continue, and a failover would still work.
    action: If the lag does not shrink, see docs/runbooks/replication.md
  - code: down
    server: s4
    happened: s4 is down (connection refused).
    means: ""
    action: Start s4, or repair the network to it.
  - code: not_joined
    server: s5
    happened: s5 does not replicate.
    means: The server is not used until it has rejoined.
    action: 'Rejoin the server:'
    command: lockstepctl rejoin s5
  - code: forged_server_lock
    server: s5
    happened: 'Server s5: the server lock is held by eve@10.0.0.9, connection 99, which is not a trusted account.'
    means: ""
    action: KILL 99 on s5, or add the account to trusted_lock_users
  - code: external_source
    server: s3
    happened: s3 replicates from 10.9.9.9:3306, which is not in the configuration.
    means: ""
    action: Look up external_source in docs/reference/codes.md
readiness:
  ready: true
  state: ready
  successor: s2
  crash_outage_ms: 700
  hang_outage_ms: 4400
  loss: unreplicated
  loss_detail: commits that no replica has received
  blockers: []
  power_loss: ""
  power_loss_detail: ""
  power_risks: []
  sites: []
  advice: []
primary: 'The primary of cluster shop is s1 (10.1.0.1:3306): s1 is the only writable server with replicas. The lease expires in 6.2s.'
monitor: 'Monitor m1 is the primary monitor, which acts: has the majority. Its lease lasts another 6.2s.'
operations:
  - 'Server s2 is the failover candidate: s2 is the most advanced of 2 servers that can be promoted.'
  - 'Server s5 cannot be promoted: its replication has stopped with error 1062: Duplicate entry.'
servers:
  - 'Server s3 (10.1.0.3:3306) needs attention [Replica, Lagging, Running]: its lag is 43s.'
  - 'Server s4 (10.1.0.4:3306) needs attention [Down]: last probe: connection refused (dial tcp 10.1.0.4:3306: connect: connection refused), it has never answered.'
  - 'Server s5 (10.1.0.5:3306) needs attention [Running]: replication from 10.1.0.1:3306 has IO Yes, SQL No: Duplicate entry ''7'' for key ''PRIMARY'' on table t.'
faults:
  - code: forged_server_lock
    server: s5
    text: 'server s5: the server lock is held by eve@10.0.0.9, connection 99, which is not a trusted account'
    remedy: KILL 99 on s5, or add the account to trusted_lock_users
  - code: external_source
    server: s3
    text: s3 replicates from 10.9.9.9:3306, which is not in the configuration
notes:
  - 'a failover can lose acknowledged writes: on s1 rpl_semi_sync_master_enabled is OFF'
