package planning

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestFailoverFreesAcknowledger has replicas whose STOP SLAVE hangs until one of their sessions is killed.
func TestFailoverFreesAcknowledger(t *testing.T) {
	const backup = 7
	type sessions = map[string][]uint64
	for name, x := range map[string]struct {
		primary       change
		replicas      int
		before, after sessions
	}{
		"a backup on the only one":      {strong, 2, sessions{"s3": {backup}}, sessions{"s3": {}}},
		"the SQL thread before clients": {strong, 2, sessions{"s3": {sqlThread, backup}}, sessions{"s3": {backup}}},
		"another one acknowledges":      {strong, 3, sessions{"s3": {backup}}, sessions{"s3": {backup}}},
		"one of two is enough":          {strong, 3, sessions{"s3": {backup}, "s4": {backup}}, sessions{"s3": {}, "s4": {backup}}},
		"commits do not wait":           {acknowledges, 2, sessions{"s3": {backup}}, sessions{"s3": {backup}}},
	} {
		t.Run(name, func(t *testing.T) {
			servers := []topology.Server{server(1, down, x.primary)}
			for n := range x.replicas {
				servers = append(servers, replica(n+2, 1, lost, strong, func(s *topology.Server) { s.SemiSync.PrimaryOn = false }))
			}
			f := newFake(t, servers...)
			for s, ids := range x.before {
				f.sessions[s] = slices.Clone(ids)
				f.rule(rule{server: s, sql: "CHANGE MASTER", answer: Answer{Err: context.DeadlineExceeded}})
				f.rule(rule{server: s, sql: "KILL", effect: true, answer: Answer{Known: true}, before: func() {
					f.server(s).Replication = replica(3, 2).Replication
				}})
			}
			run := f.start(policy(), Request{Kind: operation.Failover})
			f.drive(run, nil)
			require.Equal(t, operation.Done, run.Record.Outcome, run.Record.Detail)
			require.False(t, run.Record.CommitsHang, fmt.Sprint(run.Record.Warnings))
			require.Equal(t, x.after, f.sessions)
			f.requireVerified()
		})
	}
}

func TestFailoverSparesKeptConnectionsOfAcknowledger(t *testing.T) {
	idle := func(s *topology.Server) { s.SemiSync.PrimaryOn = false }
	f := newFake(t, server(1, down, strong), replica(2, 1, lost, strong, idle), replica(3, 1, lost, strong, idle))
	f.dead = true
	f.sessions["s3"] = []uint64{7}
	f.rule(rule{server: "s3", sql: "CHANGE MASTER", answer: Answer{Err: context.DeadlineExceeded}})
	f.rule(rule{server: "s3", sql: mariadb.ApplierBlockers([]string{"app"}), answer: Answer{Known: true, Tables: text([]string{"ID"})}})
	run := f.start(policy(func(p *operation.Policy) { p.KeepConnections = []string{"app"} }), Request{Kind: operation.Failover})
	named := false
	f.drive(run, func() bool {
		clients, _ := blockers(t.Context(), f, f.servers[2])
		named = named || slices.ContainsFunc(run.Record.Steps, func(st operation.StepRecord) bool { return st.Detail == clients })
		return false
	})
	require.True(t, named)
	require.True(t, run.Record.CommitsHang)
	require.Equal(t, []uint64{7}, f.sessions["s3"])
}
