cluster: depot
outage:
  text: The monitor has not probed the servers for too long. Applications have no primary. See whether lockstepd is frozen or its host is overloaded.
diagnoses:
  - code: not_checked
    server: ""
    happened: The monitor has not probed the servers for too long.
    means: Applications have no primary.
    action: See whether lockstepd is frozen or its host is overloaded.
readiness:
  ready: false
  state: unknown
  successor: ""
  crash_outage_ms: 0
  hang_outage_ms: 0
  loss: ""
  loss_detail: ""
  blockers:
    - code: not_checked
      server: ""
      text: 'the view has expired: the monitor has not probed the servers for too long'
      remedy: wait a moment
  power_loss: ""
  power_loss_detail: ""
  power_risks: []
  sites: []
  advice: []
primary: 'Cluster depot has no primary: the view has expired: the monitor has not probed the servers for too long.'
monitor: 'Monitor m1 is settling, and does not act yet: has the majority. It settles in 3.5s. Its lease lasts another 6.2s.'
operations: []
servers: []
faults: []
notes: []
