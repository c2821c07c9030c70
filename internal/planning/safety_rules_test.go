package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestGapDuringAFailoverPreventsThePromotion(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, down, strong), replica(2, 1, lost, acknowledges), replica(3, 1, lost, acknowledges))
	run := f.start(policy(), Request{Kind: operation.Failover})
	for !run.Ended() {
		c := f.look()
		c.Gaps = gapOf("s3", evidence.Discarded, "")
		f.at += max(run.Advance(t.Context(), c, f), second/100)
	}
	require.Contains(t, run.Record.Detail, "s3 has restarted or discarded its relay log")
	require.Equal(t, topology.Yes, f.server("s2").ReadOnly)
}

func TestTargetThatAnswersAgainIsProbedBeforeItsDataIsDeleted(t *testing.T) {
	t.Parallel()
	c, r := copyingTo(t, nil)
	c.p.Asks = true
	c.rule(rule{server: "s3", sql: "SELECT 1", answer: Answer{Known: true}})
	for range 10 {
		seen := c.look()
		down(&seen.Servers[seen.Index("s3")]) // the probe is older than the server's return
		c.at += r.Advance(t.Context(), seen, c)
	}
	require.False(t, c.allowed)
	c.driven(r, r.Deleting)
	require.True(t, c.allowed)
}

func TestCopyThatHasReplicatedIsMadeAgain(t *testing.T) {
	t.Parallel()
	c, r := copyingTo(t, begun(operation.Copied), server(1), replica(2, 1), replica(3, 1, looked))
	c.driven(r, func() bool { return len(c.begins) == 1 })
	require.Len(t, c.begins, 1)
}

func TestTransactionThatItsWriterHasLostIsNotErrant(t *testing.T) {
	t.Parallel()
	has := func(s *topology.Server) {
		s.BinlogState, s.BinlogPos, s.CurrentPos = state("0-1-100,0-3-101"), position("0-3-101"), position("0-3-101")
	}
	counts := func(relay ...change) bool {
		c := cluster(server(1, down), replica(2, 1, lost), replica(3, 1, relay...), replica(4, 3, has, received("0-3-101")))
		return c.Facts().Behind(1, 3)
	}
	require.True(t, counts(lost), "s3 may have been the primary when it wrote it")
	require.False(t, counts(lost, has))
}

func TestReplicaOfAnotherSilentServerIsStoppedBeforeThePromotion(t *testing.T) {
	t.Parallel()
	// s3 may have been promoted unseen, and s4 would acknowledge its commits.
	f := newFake(t, server(1, down, strong), replica(2, 1, lost, acknowledges), replica(3, 1, silent), replica(4, 3, acknowledges))
	run := f.start(policy(func(p *operation.Policy) { p.AutoRejoin = true }), Request{Kind: operation.Failover})
	f.drive(run, run.Turned)
	require.True(t, run.Turned(), run.Record.Detail)
	require.Equal(t, "No", f.server("s4").Replication[0].IO)
}

func TestRestartedCandidateIsNotPromoted(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, down), replica(2, 1, lost), replica(3, 1, lost))
	f.rule(rule{server: "s2", sql: "IO_THREAD", effect: true, times: 1, answer: Answer{Known: true},
		before: func() { f.server("s2").StartedAt = f.at }})
	run := f.start(policy(), Request{Kind: operation.Failover})
	f.drive(run, nil)
	require.NotEqual(t, operation.Done, run.Record.Outcome)
	require.Equal(t, topology.Yes, f.server("s2").ReadOnly)
}

func TestRestartedPrimaryProvesNothingToADonorThatIsBehindIt(t *testing.T) {
	t.Parallel()
	durable := func(s *topology.Server) {
		s.Durability = topology.Durability{SyncBinlog: topology.Yes, FlushLog: topology.FlushAtCommit, Truncates: topology.Yes}
	}
	for position, proven := range map[string]bool{"0-1-100": true, "0-1-99": false} {
		c := cluster(server(1, probedAs(topology.Outdated), readOnly, strong, durable),
			replica(2, 1, lost, acknowledges, applied(position), received(position)), replica(3, 1, silent, acknowledges))
		c.Gaps = gapOf("s3", evidence.Unreachable, "")
		require.Equal(t, proven, newPlanner(c, policy()).facts().Unproven(1).OK(), position)
	}
}
