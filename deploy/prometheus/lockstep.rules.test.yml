# promtool test rules lockstep.rules.test.yml
# Each alert: not yet, for one of two that could have it, and over.
rule_files: [lockstep.rules.yml]
evaluation_interval: 15s
tests:
  - name: LockstepNoPrimary
    interval: 15s
    input_series:
      - {series: 'lockstep_primary_known{cluster="shop",instance="a"}', values: "0x8 1x20"}
      - {series: 'lockstep_primary_known{cluster="shop",instance="b"}', values: "0x8 1x20"}
      - {series: 'lockstep_primary_known{cluster="depot",instance="a"}', values: "0x28"}
      - {series: 'lockstep_primary_known{cluster="depot",instance="b"}', values: "1x28"}
    alert_rule_test:
      - {alertname: LockstepNoPrimary, eval_time: 15s, exp_alerts: []}
      - alertname: LockstepNoPrimary
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: critical, cluster: shop}
            exp_annotations:
              summary: "shop: no monitor advertises a primary"
              runbook: "docs/runbooks/no-failover.md#primary-lost"
              description: "Applications cannot write. Run lockstepctl explain for the cause."
      - {alertname: LockstepNoPrimary, eval_time: 3m, exp_alerts: []}
  - name: LockstepTwoPrimaries
    interval: 15s
    input_series:
      - {series: 'lockstep_server_primary{cluster="shop",server="s1",instance="a"}', values: "1x28"}
      - {series: 'lockstep_server_primary{cluster="shop",server="s2",instance="a"}', values: "0x28"}
      - {series: 'lockstep_server_primary{cluster="shop",server="s1",instance="b"}', values: "1x3 0x8 1x16"}
      - {series: 'lockstep_server_primary{cluster="shop",server="s2",instance="b"}', values: "0x3 1x8 0x16"}
      - {series: 'lockstep_server_primary{cluster="depot",server="s1",instance="a"}', values: "1x28"}
      - {series: 'lockstep_server_primary{cluster="depot",server="s1",instance="b"}', values: "1x28"}
    alert_rule_test:
      - {alertname: LockstepTwoPrimaries, eval_time: 1m15s, exp_alerts: []}
      - alertname: LockstepTwoPrimaries
        eval_time: 1m30s
        exp_alerts:
          - exp_labels: {severity: critical, cluster: shop}
            exp_annotations:
              summary: "shop: monitors advertise different primaries"
              runbook: "docs/runbooks/split.md"
              description: "This is normal only for one scrape after a switchover. Compare lockstepctl explain on all monitors."
      - {alertname: LockstepTwoPrimaries, eval_time: 4m, exp_alerts: []}
  - name: LockstepNoPrimaryMonitor
    interval: 15s
    input_series:
      - {series: 'lockstep_monitor_primary{cluster="shop",instance="a"}', values: "0x8 1x20"}
      - {series: 'lockstep_monitor_primary{cluster="shop",instance="b"}', values: "0x28"}
      - {series: 'lockstep_monitor_primary{cluster="depot",instance="a"}', values: "1x28"}
      - {series: 'lockstep_monitor_primary{cluster="depot",instance="b"}', values: "0x28"}
    alert_rule_test:
      - {alertname: LockstepNoPrimaryMonitor, eval_time: 45s, exp_alerts: []}
      - alertname: LockstepNoPrimaryMonitor
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: shop}
            exp_annotations:
              summary: "shop: no monitor has the majority"
              runbook: "docs/runbooks/majority-lost.md"
              description: "A primary that fails is not replaced."
      - {alertname: LockstepNoPrimaryMonitor, eval_time: 3m, exp_alerts: []}
  - name: LockstepTwoPrimaryMonitors
    interval: 15s
    input_series:
      - {series: 'lockstep_monitor_role{cluster="shop",role="primary",instance="a"}', values: "1x28"}
      - {series: 'lockstep_monitor_role{cluster="shop",role="primary",instance="b"}', values: "1x8 0x20"}
      - {series: 'lockstep_monitor_role{cluster="depot",role="primary",instance="a"}', values: "1x28"}
      - {series: 'lockstep_monitor_role{cluster="depot",role="primary",instance="b"}', values: "0x28"}
      - {series: 'lockstep_monitor_role{cluster="depot",role="secondary",instance="b"}', values: "1x28"}
    alert_rule_test:
      - {alertname: LockstepTwoPrimaryMonitors, eval_time: 45s, exp_alerts: []}
      - alertname: LockstepTwoPrimaryMonitors
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: shop}
            exp_annotations:
              summary: "shop: two monitors claim to be the primary monitor"
              runbook: "docs/runbooks/split.md"
              description: "With quorum majority_of_running this indicates a network partition."
      - {alertname: LockstepTwoPrimaryMonitors, eval_time: 3m, exp_alerts: []}
  - name: LockstepMonitorStalled
    interval: 15s
    input_series:
      - {series: 'lockstep_monitor_live{cluster="shop",instance="a"}', values: "0x8 1x20"}
      - {series: 'lockstep_monitor_live{cluster="shop",instance="b"}', values: "1x28"}
    alert_rule_test:
      - {alertname: LockstepMonitorStalled, eval_time: 15s, exp_alerts: []}
      - alertname: LockstepMonitorStalled
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: critical, cluster: shop, instance: a}
            exp_annotations:
              summary: "a: the monitor of shop has stopped probing the servers"
              runbook: "docs/runbooks/majority-lost.md"
              description: "Its locks will expire. Check whether the host is overloaded."
      - {alertname: LockstepMonitorStalled, eval_time: 3m, exp_alerts: []}
  - name: LockstepMonitorMissing
    interval: 15s
    input_series:
      - {series: 'up{job="lockstep",instance="a"}', values: "0x44 1x20"}
      - {series: 'up{job="lockstep",instance="b"}', values: "1x64"}
      - {series: 'up{job="other",instance="b"}', values: "0x32"}
    alert_rule_test:
      - {alertname: LockstepMonitorMissing, eval_time: 9m45s, exp_alerts: []}
      - alertname: LockstepMonitorMissing
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, instance: a}
            exp_annotations:
              summary: "lockstepd on a does not answer"
              runbook: "docs/runbooks/majority-lost.md"
      - {alertname: LockstepMonitorMissing, eval_time: 12m, exp_alerts: []}
  - name: LockstepPrimaryFailed
    interval: 15s
    input_series:
      - {series: 'lockstep_primary_failed{cluster="shop",instance="a"}', values: "1x8 0x20"}
      - {series: 'lockstep_monitor_primary{cluster="shop",instance="a"}', values: "1x28"}
      - {series: 'lockstep_primary_failed{cluster="depot",instance="a"}', values: "1x28"}
      - {series: 'lockstep_monitor_primary{cluster="depot",instance="a"}', values: "0x28"}
    alert_rule_test:
      - {alertname: LockstepPrimaryFailed, eval_time: 15s, exp_alerts: []}
      - alertname: LockstepPrimaryFailed
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: critical, cluster: shop}
            exp_annotations:
              summary: "shop: the primary takes no writes and is not replaced"
              runbook: "docs/runbooks/no-failover.md#primary-lost"
              description: "Run lockstepctl explain to see what blocks the failover."
      - {alertname: LockstepPrimaryFailed, eval_time: 3m, exp_alerts: []}
  - name: LockstepNotReady
    interval: 15s
    input_series:
      - {series: 'lockstep_failover_ready{cluster="shop",instance="a"}', values: "0x24 1x8"}
      - {series: 'lockstep_auto_failover_enabled{cluster="shop",instance="a"}', values: "1x33"}
      - {series: 'lockstep_failover_ready{cluster="depot",instance="a"}', values: "0x33"}
      - {series: 'lockstep_auto_failover_enabled{cluster="depot",instance="a"}', values: "0x33"}
    alert_rule_test:
      - {alertname: LockstepNotReady, eval_time: 4m45s, exp_alerts: []}
      - alertname: LockstepNotReady
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop}
            exp_annotations:
              summary: "shop: an automatic failover might not succeed"
              runbook: "docs/reference/codes.md#blockers"
      - {alertname: LockstepNotReady, eval_time: 8m, exp_alerts: []}
  - name: LockstepNoCandidate
    interval: 15s
    input_series:
      - {series: 'lockstep_failover_candidate_known{cluster="shop",instance="a"}', values: "0x48 1x20"}
      - {series: 'lockstep_failover_candidate_known{cluster="shop",instance="b"}', values: "0x68"}
      - {series: 'lockstep_failover_candidate_known{cluster="depot",instance="a"}', values: "1x68"}
      - {series: 'lockstep_failover_candidate_known{cluster="depot",instance="b"}', values: "0x68"}
    alert_rule_test:
      - {alertname: LockstepNoCandidate, eval_time: 9m45s, exp_alerts: []}
      - alertname: LockstepNoCandidate
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop}
            exp_annotations:
              summary: "shop: no server can be promoted"
              runbook: "docs/runbooks/no-failover.md#no_candidate"
      - {alertname: LockstepNoCandidate, eval_time: 14m, exp_alerts: []}
  - name: LockstepNoMonitor
    interval: 15s
    input_series:
      - {series: 'up{job="lockstep",instance="a"}', values: "0x28"}
      - {series: 'up{job="lockstep",instance="b"}', values: "1x4 0x8 1x16"}
    alert_rule_test:
      - {alertname: LockstepNoMonitor, eval_time: 1m30s, exp_alerts: []}
      - alertname: LockstepNoMonitor
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "no lockstepd answers"
              runbook: "docs/runbooks/majority-lost.md"
              description: "A failed primary is not replaced, and load balancers that ask lockstepd send no writes."
      - {alertname: LockstepNoMonitor, eval_time: 4m, exp_alerts: []}
  - name: LockstepMajorityThin
    interval: 15s
    input_series:
      - {series: 'lockstep_votes_running{cluster="shop",instance="a"}', values: "2x48 3x20"}
      - {series: 'lockstep_votes_needed{cluster="shop",instance="a"}', values: "2x68"}
      - {series: 'lockstep_votes_running{cluster="depot",instance="a"}', values: "3x68"}
      - {series: 'lockstep_votes_running{cluster="pair",instance="a"}', values: "2x68"}
      - {series: 'lockstep_votes_needed{cluster="pair",instance="a"}', values: "2x68"}
      - {series: 'lockstep_cluster_info{cluster="shop",instance="a",quorum="majority_of_all"}', values: "1x68"}
      - {series: 'lockstep_cluster_info{cluster="depot",instance="a",quorum="majority_of_all"}', values: "1x68"}
      - {series: 'lockstep_cluster_info{cluster="pair",instance="a",quorum="majority_of_running"}', values: "1x68"}
      - {series: 'lockstep_votes_needed{cluster="depot",instance="a"}', values: "2x68"}
    alert_rule_test:
      - {alertname: LockstepMajorityThin, eval_time: 9m45s, exp_alerts: []}
      - alertname: LockstepMajorityThin
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop}
            exp_annotations:
              summary: "shop: one more server failure would lose the majority"
              runbook: "docs/runbooks/majority-lost.md"
      - {alertname: LockstepMajorityThin, eval_time: 14m, exp_alerts: []}
  - name: LockstepFailoverBlocked
    interval: 15s
    input_series:
      - {series: 'lockstep_failover_blocked{cluster="shop",instance="a"}', values: "1x24 0x20"}
      - {series: 'lockstep_failover_blocked{cluster="depot",instance="a"}', values: "0x44"}
    alert_rule_test:
      - {alertname: LockstepFailoverBlocked, eval_time: 4m45s, exp_alerts: []}
      - alertname: LockstepFailoverBlocked
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop}
            exp_annotations:
              summary: "shop: the last failover blocks another one"
              runbook: "docs/runbooks/no-failover.md"
              description: "Review lockstepctl history, then run lockstepctl ack."
      - {alertname: LockstepFailoverBlocked, eval_time: 8m, exp_alerts: []}
  - name: LockstepPaused
    interval: 15s
    input_series:
      - {series: 'lockstep_automatic_operations_paused{cluster="shop",instance="a"}', values: "1x250 0x30"}
      - {series: 'lockstep_automatic_operations_paused{cluster="depot",instance="a"}', values: "0x280"}
    alert_rule_test:
      - {alertname: LockstepPaused, eval_time: 59m45s, exp_alerts: []}
      - alertname: LockstepPaused
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop}
            exp_annotations:
              summary: "shop: automatic operations are paused"
              runbook: "docs/runbooks/no-failover.md"
              description: "If no maintenance is in progress, run lockstepctl resume."
      - {alertname: LockstepPaused, eval_time: 1h5m, exp_alerts: []}
  - name: LockstepServerDown
    interval: 15s
    input_series:
      - {series: 'lockstep_server_up{cluster="shop",server="s1",instance="a"}', values: "0x8 1x20"}
      - {series: 'lockstep_server_up{cluster="shop",server="s1",instance="b"}', values: "0x28"}
      - {series: 'lockstep_server_up{cluster="shop",server="s2",instance="a"}', values: "1x28"}
      - {series: 'lockstep_server_up{cluster="shop",server="s2",instance="b"}', values: "0x28"}
    alert_rule_test:
      - {alertname: LockstepServerDown, eval_time: 45s, exp_alerts: []}
      - alertname: LockstepServerDown
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop, server: s1}
            exp_annotations:
              summary: "shop: s1 is unreachable from all monitors"
              runbook: "docs/operate/maintenance.md#a-server-is-down"
      - {alertname: LockstepServerDown, eval_time: 3m, exp_alerts: []}
  - name: LockstepReplicationStopped
    interval: 15s
    input_series:
      - {series: 'lockstep_server_replication_running{cluster="shop",server="s2",connection="",thread="sql",instance="a"}', values: "0x12 1x20"}
      - {series: 'lockstep_server_replication_running{cluster="shop",server="s2",connection="",thread="io",instance="a"}', values: "1x32"}
      - {series: 'lockstep_server_replication_running{cluster="shop",server="s2",connection="other",thread="sql",instance="a"}', values: "1x32"}
    alert_rule_test:
      - {alertname: LockstepReplicationStopped, eval_time: 1m45s, exp_alerts: []}
      - alertname: LockstepReplicationStopped
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop, server: s2, thread: sql}
            exp_annotations:
              summary: "shop: the sql thread of s2 does not run"
              runbook: "docs/runbooks/replication.md"
      - {alertname: LockstepReplicationStopped, eval_time: 4m, exp_alerts: []}
  - name: LockstepReplicaLagging
    interval: 15s
    input_series:
      - {series: 'lockstep_server_state{cluster="shop",server="s2",state="Lagging",instance="a"}', values: "1x24 0x20"}
      - {series: 'lockstep_server_state_expected{cluster="shop",server="s2",state="Drained",instance="a"}', values: "1x44"}
      - {series: 'lockstep_server_state{cluster="shop",server="s4",state="Lagging",instance="a"}', values: "1x44"}
      - {series: 'lockstep_server_state_expected{cluster="shop",server="s4",state="Lagging",instance="a"}', values: "1x44"}
      - {series: 'lockstep_server_state{cluster="shop",server="s3",state="Lagging",instance="a"}', values: "0x44"}
      - {series: 'lockstep_server_state{cluster="shop",server="s3",state="Running",instance="a"}', values: "1x44"}
    alert_rule_test:
      - {alertname: LockstepReplicaLagging, eval_time: 4m45s, exp_alerts: []}
      - alertname: LockstepReplicaLagging
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop, server: s2}
            exp_annotations:
              summary: "shop: s2 is behind by more than lag_limit"
              runbook: "docs/runbooks/replication.md"
      - {alertname: LockstepReplicaLagging, eval_time: 8m, exp_alerts: []}
  - name: LockstepFault
    interval: 15s
    input_series:
      - {series: 'lockstep_faults{cluster="shop",code="errant",instance="a"}', values: "1x44 0x20"}
      - {series: 'lockstep_faults{cluster="shop",code="disk_low",instance="a"}', values: "0x64"}
      - {series: 'lockstep_faults{cluster="depot",code="errant",instance="a"}', values: "0x64"}
    alert_rule_test:
      - {alertname: LockstepFault, eval_time: 9m45s, exp_alerts: []}
      - alertname: LockstepFault
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop, code: errant}
            exp_annotations:
              summary: "shop: fault errant"
              runbook: "docs/runbooks/README.md"
              description: "lockstepctl explain gives the remedy."
      - {alertname: LockstepFault, eval_time: 13m, exp_alerts: []}
  - name: LockstepHookFails
    interval: 15s
    input_series:
      - {series: 'lockstep_hook_runs_total{hook="page",outcome="failed",instance="a"}', values: "0x4 1x80"}
      - {series: 'lockstep_hook_runs_total{hook="page",outcome="done",instance="a"}', values: "0+1x84"}
      - {series: 'lockstep_hook_runs_total{hook="mail",outcome="dropped",instance="a"}', values: "2x84"}
    alert_rule_test:
      - {alertname: LockstepHookFails, eval_time: 1m, exp_alerts: []}
      - alertname: LockstepHookFails
        eval_time: 1m15s
        exp_alerts:
          - exp_labels: {severity: warning, hook: page}
            exp_annotations:
              summary: "hook page has failed permanently or dropped events"
              runbook: "docs/reference/hooks.md"
      - {alertname: LockstepHookFails, eval_time: 13m, exp_alerts: []}
  - name: LockstepPublicationFails
    interval: 15s
    input_series:
      - {series: 'lockstep_publications_total{cluster="shop",store="etcd",outcome="failed",instance="a"}', values: "0x4 1+1x30 31x20"}
      - {series: 'lockstep_publications_total{cluster="shop",store="etcd",outcome="written",instance="a"}', values: "0+1x56"}
      - {series: 'lockstep_publications_total{cluster="shop",store="haproxy",outcome="failed",instance="a"}', values: "0x4 1x52"}
    alert_rule_test:
      - {alertname: LockstepPublicationFails, eval_time: 6m, exp_alerts: []}
      - alertname: LockstepPublicationFails
        eval_time: 6m30s
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop, store: etcd}
            exp_annotations:
              summary: "shop: the primary cannot be published in etcd"
              runbook: "docs/connect/proxies.md"
              description: "The log of lockstepd says why."
      - {alertname: LockstepPublicationFails, eval_time: 12m, exp_alerts: []}
  - name: LockstepLongMaintenance
    interval: 1m
    input_series:
      - {series: 'lockstep_server_state{cluster="shop",server="s2",state="Maintenance",instance="a"}', values: "1x730 0x20"}
      - {series: 'lockstep_server_state{cluster="shop",server="s3",state="Maintenance",instance="a"}', values: "0x750"}
    alert_rule_test:
      - {alertname: LockstepLongMaintenance, eval_time: 11h59m, exp_alerts: []}
      - alertname: LockstepLongMaintenance
        eval_time: 12h
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop, server: s2}
            exp_annotations:
              summary: "shop: s2 is still in maintenance or being rebuilt"
              runbook: "docs/operate/maintenance.md"
              description: "Meanwhile no alert says that this server is down, or that a failover might not succeed."
      - {alertname: LockstepLongMaintenance, eval_time: 12h15m, exp_alerts: []}
  - name: planned work is quiet until it ends
    interval: 1m
    input_series:
      - {series: 'lockstep_server_state{cluster="shop",server="s2",instance="a",state="Maintenance"}', values: "1x30 0x30"}
      - {series: 'lockstep_server_state{cluster="shop",server="s3",instance="a",state="Rebuilding"}', values: "1x30 0x30"}
      - {series: 'lockstep_server_up{cluster="shop",server="s2",instance="a"}', values: "0x60"}
      - {series: 'lockstep_server_state{cluster="shop",server="s3",instance="a",state="Lagging"}', values: "1x60"}
      - {series: 'lockstep_server_replication_running{cluster="shop",server="s3",instance="a",thread="io"}', values: "0x60"}
      - {series: 'lockstep_failover_ready{cluster="shop",instance="a"}', values: "0x60"}
      - {series: 'lockstep_auto_failover_enabled{cluster="shop",instance="a"}', values: "1x60"}
      - {series: 'lockstep_failover_candidate_known{cluster="shop",instance="a"}', values: "0x60"}
      - {series: 'lockstep_votes_running{cluster="shop",instance="a"}', values: "2x60"}
      - {series: 'lockstep_votes_needed{cluster="shop",instance="a"}', values: "2x60"}
      - {series: 'lockstep_cluster_info{cluster="shop",instance="a",quorum="majority_of_all"}', values: "1x60"}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 45m, exp_samples: [{labels: "{}", value: 6}]}
  - name: an announced reboot is quiet until it is overdue
    interval: 1m
    input_series:
      - {series: 'lockstep_server_restarting{cluster="shop",server="s2",instance="a"}', values: "1x9 0x20"}
      - {series: 'lockstep_server_up{cluster="shop",server="s2",instance="a"}', values: "0x30"}
      - {series: 'lockstep_server_replication_running{cluster="shop",server="s2",instance="a",thread="io"}', values: "0x30"}
      - {series: 'lockstep_failover_ready{cluster="shop",instance="a"}', values: "0x30"}
      - {series: 'lockstep_auto_failover_enabled{cluster="shop",instance="a"}', values: "1x30"}
      - {series: 'up{job="lockstep",instance="a"}', values: "1x30"}
      - {series: 'up{job="lockstep",instance="b"}', values: "0x30"}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 16m, exp_samples: [{labels: "{}", value: 4}]}
