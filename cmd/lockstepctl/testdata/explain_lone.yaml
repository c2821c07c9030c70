cluster: lone
primary: 'The primary of cluster lone is s1 (10.1.0.1:3306): s1 is the only writable server with replicas. The lease expires in 6.2s.'
monitor: 'Monitor m1 is the primary monitor, which acts: has the majority.'
operations:
  - 'If s1 failed now, failover would not be possible: no server can replace s1.'
  - 'This monitor does not fail over automatically: auto_failover is off.'
servers: []
faults: []
notes: []
