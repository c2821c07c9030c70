package planning

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func (f *fake) firstSent(part string) int {
	return slices.IndexFunc(f.sent(0), func(sql string) bool { return strings.Contains(sql, part) })
}

func TestResetRecordsWhatItDisconnects(t *testing.T) {
	t.Parallel()
	c := cluster(server(1), replica(2, 1), replica(3, 2), replica(4, 1, threads("No", "No")), replica(5, 1, threads("Yes", "No")))
	plan, err := PlanReset(c, policy(), Request{Kind: operation.ResetReplication})
	require.NoError(t, err)
	require.Equal(t, map[string][]string{"s2": {""}, "s3": {""}, "s5": {""}}, plan.intent.Disconnects)
	require.Equal(t, reconcile.Stops{"s1": nil, "s2": {""}, "s3": {""}, "receiver s5": nil}, plan.stops(c))
}

func TestResetKillsDumpThreads(t *testing.T) {
	t.Parallel()
	for _, returns := range []bool{false, true} {
		v := version("12.3.2-MariaDB")
		f := newFake(t, server(1, strong, v), replica(2, 1, v), replica(3, 1, v, threads("No", "No")))
		f.sessions["s1"] = []uint64{7}
		run := f.start(policy(leaveEvents), Request{Kind: operation.ResetReplication})
		f.drive(run, func() bool { return len(f.sessions["s1"]) == 0 })
		require.Less(t, f.firstSent("STOP SLAVE '' IO_THREAD"), f.firstSent("KILL"))
		soon := f.at + resendPause/2
		if f.drive(run, func() bool { return f.at > soon }); returns {
			f.sessions["s1"] = []uint64{8}
		}
		if f.drive(run, nil); !returns {
			require.Equal(t, operation.Done, run.Record.Outcome)
			continue
		}
		require.Equal(t, operation.Undone, run.Record.Outcome)
		require.Contains(t, run.Record.Detail, "connection 8, reads the binary log of s1")
		require.Negative(t, f.firstSent("RESET"))
		require.Less(t, f.firstSent("START SLAVE '' IO_THREAD"), f.firstSent("read_only=0"))
		require.True(t, f.server("s1").Writable() && f.server("s2").Replication[0].Running())
		require.Equal(t, "No", f.server("s3").Replication[0].IO, "an operator had stopped it")
	}
}

func TestResetIsUndoneAfterAWriteThatNoReplicaGets(t *testing.T) {
	t.Parallel()
	for _, force := range []bool{false, true} {
		f := newFake(t, server(1, strong), replica(2, 1))
		write := func() { f.server("s1").BinlogPos = position("0-1-101") }
		f.rule(rule{sql: "STOP SLAVE", effect: true, answer: Answer{Known: true}, before: write})
		run := f.start(policy(), Request{Kind: operation.ResetReplication, Force: force})
		f.drive(run, nil)
		require.Equal(t, operation.Undone, run.Record.Outcome, "force: %v", force)
		require.Contains(t, run.Record.Detail, "a privileged account writes to s1")
		require.True(t, f.server("s1").SemiSync.PrimaryOn && f.server("s2").Replication[0].Running())
	}
}

func TestResetDeletesNothingOnceThePrimaryIsWritableAgain(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, strong), replica(2, 1))
	open := func() { f.server("s1").ReadOnly = topology.No }
	f.rule(rule{sql: "STOP SLAVE", effect: true, answer: Answer{Known: true}, before: open})
	run := f.start(policy(), Request{Kind: operation.ResetReplication})
	f.drive(run, nil)
	require.Negative(t, f.firstSent("RESET"))
	require.Contains(t, run.Record.Detail, "s1 is writable again")
	require.True(t, f.server("s1").SemiSync.PrimaryOn && f.server("s2").Replication[0].Running())
}

// Under a steady writer no replica counts as caught up, and force accepts that.
func TestForcedResetIsUndoneUnderASteadyWriter(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, strong), replica(2, 1))
	run, seq := f.start(policy(), Request{Kind: operation.ResetReplication, To: "s2", Force: true}), 100
	f.drive(run, func() bool {
		seq++
		p, s1, s2 := position(fmt.Sprint("0-1-", seq)), f.server("s1"), f.server("s2")
		if s1.BinlogPos, s1.CurrentPos = p, p; s2.Replication[0].Running() {
			s2.BinlogPos, s2.CurrentPos, s2.SlavePos, s2.Replication[0].Received = p, p, p, p
		}
		return f.firstSent("RESET") >= 0
	})
	require.Negative(t, f.firstSent("RESET"))
	require.Equal(t, operation.Undone, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, "a privileged account")
}

func TestUndoneResetKeepsTheOnlyRelayLog(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, strong), replica(2, 1, threads("Yes", "No"), applied("0-1-90")))
	crash := func() { f.server("s1").Evidence = topology.Refused }
	f.rule(rule{sql: "STOP SLAVE", effect: true, answer: Answer{Known: true}, before: crash})
	run := f.start(policy(), Request{Kind: operation.ResetReplication, Force: true})
	f.drive(run, nil)
	require.Contains(t, run.Record.Detail, "could discard its relay log")
	require.Negative(t, f.firstSent("START SLAVE"))
}
