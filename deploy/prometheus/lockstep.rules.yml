# Alerts on the metrics of lockstepd. Every monitor of a cluster is to be scraped,
# by a job named lockstep. See docs/reference/metrics.md.
# Planned work is a server in the state Maintenance or Rebuilding, or in a restart that its stop hook has announced.
# A rebuild that has failed raises LockstepFault.
groups:
  - name: lockstep
    rules:
      - alert: LockstepNoPrimary
        expr: max by (cluster) (lockstep_primary_known) == 0 unless on (cluster) lockstep_standby == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: no monitor advertises a primary"
          runbook: "docs/runbooks/no-failover.md#primary-lost"
          description: "Applications cannot write. Run lockstepctl explain for the cause."
      - alert: LockstepTwoPrimaries
        expr: count by (cluster) (max by (cluster, server) (lockstep_server_primary) == 1) > 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: monitors advertise different primaries"
          runbook: "docs/runbooks/split.md"
          description: "This is normal only for one scrape after a switchover. Compare lockstepctl explain on all monitors."
      - alert: LockstepNoPrimaryMonitor
        expr: max by (cluster) (lockstep_monitor_primary) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: no monitor has the majority"
          runbook: "docs/runbooks/majority-lost.md"
          description: "A primary that fails is not replaced."
      - alert: LockstepTwoPrimaryMonitors
        expr: sum by (cluster) (lockstep_monitor_role{role="primary"}) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: two monitors claim to be the primary monitor"
          runbook: "docs/runbooks/split.md"
          description: "With quorum majority_of_running this indicates a network partition."
      - alert: LockstepMonitorStalled
        expr: lockstep_monitor_live == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the monitor of {{ $labels.cluster }} has stopped probing the servers"
          runbook: "docs/runbooks/majority-lost.md"
          description: "Its locks will expire. Check whether the host is overloaded."
      - alert: LockstepNoMonitor
        expr: max(up{job="lockstep"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "no lockstepd answers"
          runbook: "docs/runbooks/majority-lost.md"
          description: "A failed primary is not replaced, and load balancers that ask lockstepd send no writes."
      - alert: LockstepMonitorMissing
        expr: up{job="lockstep"} == 0
        for: 10m # its host may be rebooting
        labels: {severity: warning}
        annotations:
          summary: "lockstepd on {{ $labels.instance }} does not answer"
          runbook: "docs/runbooks/majority-lost.md"
      - alert: LockstepPrimaryFailed
        expr: max by (cluster) (lockstep_primary_failed * on (cluster, instance) lockstep_monitor_primary) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: the primary takes no writes and is not replaced"
          runbook: "docs/runbooks/no-failover.md#primary-lost"
          description: "Run lockstepctl explain to see what blocks the failover."
      - alert: LockstepNotReady
        expr: >-
          min by (cluster) (lockstep_failover_ready and lockstep_auto_failover_enabled == 1) == 0 unless on (cluster) lockstep_standby == 1
          unless on (cluster) lockstep_server_state{state=~"Maintenance|Rebuilding"} == 1
          unless on (cluster) lockstep_server_restarting == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: an automatic failover might not succeed"
          runbook: "docs/reference/codes.md#blockers"
      - alert: LockstepNoCandidate
        expr: >-
          max by (cluster) (lockstep_failover_candidate_known) == 0 unless on (cluster) lockstep_standby == 1
          unless on (cluster) lockstep_server_state{state=~"Maintenance|Rebuilding"} == 1
          unless on (cluster) lockstep_server_restarting == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: no server can be promoted"
          runbook: "docs/runbooks/no-failover.md#no_candidate"
      - alert: LockstepMajorityThin
        expr: >-
          min by (cluster) ((lockstep_votes_running - lockstep_votes_needed) and on (cluster, instance) lockstep_cluster_info{quorum="majority_of_all"}) < 1
          unless on (cluster) lockstep_server_state{state=~"Maintenance|Rebuilding"} == 1
          unless on (cluster) lockstep_server_restarting == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: one more server failure would lose the majority"
          runbook: "docs/runbooks/majority-lost.md"
      - alert: LockstepFailoverBlocked
        expr: max by (cluster) (lockstep_failover_blocked) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: the last failover blocks another one"
          runbook: "docs/runbooks/no-failover.md"
          description: "Review lockstepctl history, then run lockstepctl ack."
      - alert: LockstepPaused
        expr: max by (cluster) (lockstep_automatic_operations_paused) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: automatic operations are paused"
          runbook: "docs/runbooks/no-failover.md"
          description: "If no maintenance is in progress, run lockstepctl resume."
      - alert: LockstepLongMaintenance
        expr: max by (cluster, server) (lockstep_server_state{state=~"Maintenance|Rebuilding"}) == 1
        for: 12h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.server }} is still in maintenance or being rebuilt"
          runbook: "docs/operate/maintenance.md"
          description: "Meanwhile no alert says that this server is down, or that a failover might not succeed."
      - alert: LockstepServerDown
        expr: >-
          max by (cluster, server) (lockstep_server_up) == 0
          unless on (cluster, server) lockstep_server_state{state=~"Maintenance|Rebuilding"} == 1
          unless on (cluster, server) lockstep_server_restarting == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.server }} is unreachable from all monitors"
          runbook: "docs/operate/maintenance.md#a-server-is-down"
      - alert: LockstepReplicationStopped
        expr: >-
          min by (cluster, server, connection, thread) (lockstep_server_replication_running) == 0
          unless on (cluster, server) lockstep_server_state{state=~"Maintenance|Rebuilding"} == 1
          unless on (cluster, server) lockstep_server_restarting == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: the {{ $labels.thread }} thread of {{ $labels.server }} does not run"
          runbook: "docs/runbooks/replication.md"
      - alert: LockstepReplicaLagging
        expr: >-
          max by (cluster, server) (lockstep_server_state{state="Lagging"} unless lockstep_server_state_expected) == 1
          unless on (cluster, server) lockstep_server_state{state=~"Maintenance|Rebuilding"} == 1
          unless on (cluster, server) lockstep_server_restarting == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.server }} is behind by more than lag_limit"
          runbook: "docs/runbooks/replication.md"
      - alert: LockstepFault
        expr: max by (cluster, code) (lockstep_faults) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: fault {{ $labels.code }}"
          runbook: "docs/runbooks/README.md"
          description: "lockstepctl explain gives the remedy."
      - alert: LockstepHookFails
        expr: sum by (hook) (increase(lockstep_hook_runs_total{outcome=~"failed|dropped"}[10m])) > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "hook {{ $labels.hook }} has failed permanently or dropped events"
          runbook: "docs/reference/hooks.md"
      - alert: LockstepPublicationFails
        expr: sum by (cluster, store) (increase(lockstep_publications_total{outcome="failed"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: the primary cannot be published in {{ $labels.store }}"
          runbook: "docs/connect/proxies.md"
          description: "The log of lockstepd says why."
