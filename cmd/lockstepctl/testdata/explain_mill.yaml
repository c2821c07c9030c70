cluster: mill
outage:
  text: 'The primary s1 cannot take writes: connection refused. Applications have no primary. A failover to s2 is in progress, at the step s2: apply relay log. Wait until the failover has ended.'
diagnoses:
  - code: no_primary
    server: ""
    happened: 'The primary s1 cannot take writes: connection refused.'
    means: 'Applications have no primary. A failover to s2 is in progress, at the step s2: apply relay log.'
    action: Wait until the failover has ended.
readiness:
  ready: false
  state: not_ready
  successor: ""
  crash_outage_ms: 0
  hang_outage_ms: 0
  loss: ""
  loss_detail: ""
  blockers:
    - code: outage
      server: ""
      text: no server accepts writes
      remedy: wait
  power_loss: ""
  power_loss_detail: ""
  power_risks: []
  sites: []
  advice: []
primary: 'Cluster mill has no primary: the primary s1 cannot take writes: connection refused.'
monitor: 'Monitor m1 is the primary monitor, which acts: has the majority. Its lease lasts another 6.2s.'
operations:
  - 'Operation 20260301T120000-m1-7 is in progress: failover from s1 to s2, at the step s2: apply relay log.'
  - Server s3 is rejoining the primary.
  - 'The primary has failed, and is not replaced yet: s1 is dead: it closed the connection, refuses new ones, and its replicas have lost it.'
  - 'Server s2 is the failover candidate: s2 is the most advanced of 1 servers that can be promoted.'
  - 'Server s3 cannot be promoted: it may not be promoted (promotion = "must_not").'
servers:
  - 'Server s1 (10.1.0.1:3306) needs attention [Down]: last probe: connection refused, its last answer is 150ms old.'
  - 'Server s3 (10.1.0.3:3306) needs attention [Replica, Lagging, Running]: its lag is 43s.'
faults: []
notes: []
