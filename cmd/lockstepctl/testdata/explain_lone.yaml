cluster: lone
diagnoses:
  - code: no_candidate
    server: ""
    happened: No server can replace s1.
    means: Writes continue, but the cluster may not survive a failure of s1.
    action: Add a replica
readiness:
  ready: false
  state: not_ready
  successor: ""
  crash_outage_ms: 0
  hang_outage_ms: 0
  loss: ""
  loss_detail: ""
  blockers:
    - code: no_candidate
      server: ""
      text: no server can replace s1
      remedy: add a replica
  power_loss: ""
  power_loss_detail: ""
  power_risks: []
  sites: []
  advice: []
primary: 'The primary of cluster lone is s1 (10.1.0.1:3306): s1 is the only writable server with replicas. The lease expires in 6.2s.'
monitor: 'Monitor m1 is the primary monitor, which acts: has the majority.'
operations: []
servers: []
faults: []
notes: []
