- id: 20260301T120100-m1-3
  kind: rejoin
  to: s1
  automatic: true
  started_at: "2026-03-01T12:01:00Z"
  outcome: running
  steps:
    - name: set read-only
      server: s1
      statement: SET GLOBAL read_only=1
      started_at: "2026-03-01T12:01:00Z"
      took_ms: 0
      outcome: running
- id: 20260301T120000-m1-2
  kind: failover
  from: s1
  to: s2
  automatic: false
  reason: named by an operator
  overrides:
    - s2 has received less than s3
  started_at: "2026-03-01T12:00:00Z"
  turned_at: "2026-03-01T12:00:00.31Z"
  ended_at: "2026-03-01T12:00:01.25Z"
  outcome: done
  warnings:
    - 'repoint on s3: it does not answer'
  steps:
    - name: apply relay log
      server: s2
      statement: its relay log is fully applied
      started_at: "2026-03-01T12:00:00Z"
      took_ms: 250.04
      outcome: done
    - name: promote
      server: s2
      statement: |-
        STOP SLAVE;
        SET GLOBAL read_only=0
      started_at: "2026-03-01T12:00:00.251Z"
      took_ms: 58.7
      outcome: done
    - name: repoint
      server: s3
      statement: CHANGE MASTER TO ...
      started_at: "2026-03-01T12:00:00.311Z"
      took_ms: 938
      outcome: failed
      detail: |-
        it does not
        answer
- id: 20260301T110000-m1-1
  kind: switchover
  from: s2
  to: s1
  automatic: false
  started_at: "2026-03-01T11:00:00Z"
  ended_at: "2026-03-01T11:00:00.005Z"
  outcome: undone
  detail: 'step set read-only on s2: lock wait timeout; undone: events off on s2'
  steps: []
