package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestRejoinGivesWayOnlyToHealing(t *testing.T) {
	t.Parallel()
	type trial struct {
		*fake
		p       operation.Policy
		r       Request
		deposed []string
		answer  Answer
		// late happens on s2 after the rejoin has been planned.
		late func()
	}
	logs := func(x *trial) { x.late = func() { x.servers[1].BinlogState = state("0-1-100,0-2-101") } }
	waits := func(x *trial) {
		x.running = [][]string{{"7", "app", "h", "Waiting for semi-sync ACK from slave", "0", "COMMIT"}}
	}
	onMySQL := func(x *trial) {
		x.servers = []topology.Server{server(1, executed(oneUUID, oneUUID+":1-9")), server(2, executed(twoUUID, oneUUID+":1-9"))}
		x.answer = Answer{Known: true} // the recheck finds the transaction
		x.late = func() { executed(twoUUID, oneUUID+":1-9,"+twoUUID+":1")(&x.servers[1]) }
	}
	onlyRestarts := func(x *trial) { x.p.AutoFlashback, x.p.RestartCommand = false, []string{"restart"} }
	for name, tc := range map[string]struct {
		changes []func(*trial)
		want    string
	}{
		"a late transaction":               {[]func(*trial){logs}, operation.Cancelled},
		"a late transaction on MySQL":      {[]func(*trial){onMySQL}, operation.Cancelled},
		"a waiting commit":                 {[]func(*trial){waits}, operation.Cancelled},
		"a waiting commit and a restart":   {[]func(*trial){waits, onlyRestarts}, operation.Cancelled},
		"a late transaction and a restart": {[]func(*trial){logs, onlyRestarts}, operation.Failed},
		"nothing to heal":                  {nil, operation.Failed},
		"healing is off":                   {[]func(*trial){logs, waits, func(x *trial) { x.p.AutoFlashback = false }}, operation.Failed},
		"no failover has replaced it":      {[]func(*trial){logs, waits, func(x *trial) { x.deposed = nil }}, operation.Failed},
		"an operator's rejoin":             {[]func(*trial){logs, waits, func(x *trial) { x.r.Automatic = false }}, operation.Failed},
		"a missing privilege":              {[]func(*trial){logs, waits, func(x *trial) { x.answer.Code = 1227 }}, operation.Failed},
	} {
		x := &trial{fake: newFake(t, server(1), server(2, applied("0-1-100"))), deposed: []string{"s2"},
			p: policy(func(p *operation.Policy) { p.AutoFlashback = true }),
			r: Request{Kind: operation.Rejoin, To: "s2", Automatic: true}, answer: Answer{Known: true, Code: 1969, Err: errTest}}
		for _, change := range tc.changes {
			change(x)
		}
		run := x.start(x.p, x.r)
		x.rule(rule{server: "s2", sql: "read_only", answer: x.answer, before: x.late})
		for !run.Ended() {
			c := x.look()
			c.Deposed = x.deposed
			x.at += run.Advance(t.Context(), c, x.fake)
		}
		require.Equal(t, tc.want, run.Record.Outcome, "%s: %s", name, run.Record.Detail)
		last := run.Record.Steps[len(run.Record.Steps)-1]
		require.Equal(t, tc.want == operation.Failed, last.Outcome == operation.Failed, name)
	}
}
