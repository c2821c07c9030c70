package planning

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func namedSemiSync(t *testing.T, primary ...change) *fake {
	return withNamedPrimary(t, server(1, append(primary, strong)...), replica(2, 1, acknowledges), replica(3, 1, acknowledges))
}

func TestSwitchoverTurnsBackFromSlowLookup(t *testing.T) {
	t.Parallel()
	f := namedSemiSync(t)
	run := f.start(policy(), Request{Kind: operation.Switchover, To: "s2"})
	f.rule(rule{server: "s2", sql: " SLAVE ", answer: Answer{Err: context.DeadlineExceeded}})
	f.drive(run, nil)
	require.Equal(t, operation.Undone, run.Record.Outcome, run.Record.Detail)
	require.Contains(t, run.Record.Detail, "waiting for a name server to resolve db1")
	require.Less(t, f.at-start, statementLimit)
	require.True(t, f.server("s1").Writable())
	require.Contains(t, f.sent(0), "s2: START SLAVE '' IO_THREAD")
	link := f.server("s3").Replication[0]
	require.True(t, link.Host == "db1" && link.IO != "No" && f.server("s3").SemiSync.ReplicaOn, "it has to acknowledge")
}

func TestSwitchoverOutwaitsLookupIfItCannotTurnBack(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		f *fake
		r Request
	}{
		"stop hook":         {namedSemiSync(t), Request{From: "s1"}},
		"force":             {namedSemiSync(t), Request{Force: true}},
		"read-only primary": {namedSemiSync(t, func(s *topology.Server) { s.ReadOnly = topology.Yes }), Request{}},
		"only acknowledger": {withNamedPrimary(t, server(1, strong), replica(2, 1, acknowledges)), Request{}},
	} {
		x.r.Kind, x.r.To = operation.Switchover, "s2"
		run := x.f.start(policy(), x.r)
		x.f.lookUp(run, "s2", time.Minute)
		require.Equal(t, operation.Running, run.Record.Outcome, name)
		require.False(t, run.Promoting(), name)
		x.f.drive(run, nil)
		require.Equal(t, operation.Done, run.Record.Outcome, name)
	}
}

func TestSwitchoverComparesAgainAfterLookup(t *testing.T) {
	t.Parallel()
	for why, change := range map[string]change{
		"s1 has logged more":   func(s *topology.Server) { s.BinlogPos = position("0-1-999") },
		"s1 is writable again": func(s *topology.Server) { s.ReadOnly = topology.No },
	} {
		f := namedSemiSync(t)
		run := f.start(policy(), Request{Kind: operation.Switchover, To: "s2", Force: true})
		f.lookUp(run, "s2", 20*second)
		change(f.server("s1"))
		f.drive(run, nil)
		require.Equal(t, operation.Undone, run.Record.Outcome, why)
		require.Contains(t, run.Record.Detail, why)
	}
}

func TestFailedStopOfTargetIsNoLookup(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		answer  Answer
		outcome string
	}{
		"lost":     {Answer{Err: errTest}, operation.Done},
		"not sent": {Answer{Known: true, Err: ErrNotSent}, operation.Done},
		"refused":  {Answer{Known: true, Err: errTest, Code: 1227}, operation.Undone},
	} {
		f := namedSemiSync(t)
		run := f.start(policy(), Request{Kind: operation.Switchover, To: "s2", Force: true})
		f.rule(rule{server: "s2", sql: "IO_THREAD", times: 1, answer: x.answer})
		f.drive(run, nil)
		require.Equal(t, x.outcome, run.Record.Outcome, name)
		require.Less(t, f.at-start, asyncLimit, name)
	}
}
