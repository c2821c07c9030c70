package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// TestBlockedApplier: clients hold locks for which the SQL thread of the candidate waits.
func TestBlockedApplier(t *testing.T) {
	f := newFake(t, server(1, down), replica(2, 1, lost, received("0-1-150")))
	f.sessions["s2"], f.frozen = []uint64{7}, true
	run := f.start(policy(), Request{Kind: operation.Failover})
	f.drive(run, func() bool { return len(f.sessions["s2"]) == 0 })
	require.InDelta(t, stuckAfter.Seconds(), (f.at - start).Seconds(), 0.5)
	f.frozen = false
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome, run.Record.Detail)
	require.Equal(t, []string{"s2: its SQL thread waited for a lock of a client, and could not apply what it had received", "s2: ended app@10.1.1.1:5000, connection 7"}, run.Record.Warnings)
	f.requireVerified()
}

// TestApplierStaysBlocked: whoever comes back each time is named, until the SQL thread goes on.
func TestApplierStaysBlocked(t *testing.T) {
	f := newFake(t, server(1, down), replica(2, 1, lost, received("0-1-150")))
	f.sessions["s2"], f.frozen, f.immortal = []uint64{7, 8}, true, true
	run := f.start(policy(), Request{Kind: operation.Failover})
	f.drive(run, func() bool { return run.applier.blockers != "" })
	require.InDelta(t, (blockerRounds+1)*stuckAfter.Seconds(), (f.at - start).Seconds(), 2)
	const named = "the SQL thread of s2 waits for a lock: end the client that holds it, app@10.1.1.1:5000, connection 7 (KILL 7) or app@10.1.1.1:5000, connection 8 (KILL 8)"
	require.Equal(t, named, run.Record.Steps[0].Detail)
	require.Regexp(t, `^on s2, .*: KILL 7 .* or KILL 8 `, run.Remedy())
	f.server("s2").SlavePos = position("0-1-120")
	run.Advance(t.Context(), f.look(), f)
	require.Empty(t, run.Record.Steps[0].Detail)
	require.Empty(t, run.Remedy())
	f.drive(run, nil)
	require.Contains(t, run.Record.Detail, "s2 has yet to apply 30 transactions")
	require.Contains(t, run.Record.Detail, named)
}

// TestSwitchoverEndsNobody on the target: nothing has failed yet.
func TestSwitchoverEndsNobody(t *testing.T) {
	f := newFake(t, server(1), replica(2, 1))
	f.sessions["s2"] = []uint64{7}
	run := f.start(policy(), Request{Kind: operation.Switchover})
	f.drive(run, func() bool { return run.Plan.Steps[run.main.next].Name == "catch up" })
	f.frozen, f.server("s1").BinlogPos = true, position("0-1-101")
	f.drive(run, nil)
	require.Equal(t, operation.Undone, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, "(KILL 7)")
	require.Len(t, f.sessions["s2"], 1)
}
