package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// TestEarlierPrimaryIsNotAdopted: s3 replaced s2, and s1 replaced s3. The waiting commits of s2 have the highest numbers.
func TestEarlierPrimaryIsNotAdopted(t *testing.T) {
	t.Parallel()
	with := func(history, applied string) func(*topology.Server) {
		state, err := gtid.ParseState(history)
		require.NoError(t, err)
		return func(s *topology.Server) {
			s.BinlogState, s.BinlogPos, s.CurrentPos, s.SlavePos = state, state.Position(), state.Position(), position(applied)
			s.SemiSync = topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1 << 60, WaitPoint: "AFTER_SYNC", WaitNoReplica: true}
		}
	}
	plan := func(history, applied string, force bool) error {
		failed := server(1, with("0-2-90,0-3-100,0-1-110", "0-3-100"), down)
		_, err := PlanFailover(cluster(failed, server(2, with(history, applied))), policy(), Request{Force: force})
		return err
	}
	require.ErrorContains(t, plan("0-1-80,0-2-120", "0-1-80", false), "s2 is writable, but lacks 0-3-100")
	require.NoError(t, plan("0-1-80,0-2-120", "0-1-80", true))
	require.NoError(t, plan("0-3-100,0-1-105,0-2-120", "0-1-105", false), "a successor")
	require.NoError(t, plan("0-1-105,0-2-120", "0-1-105", false), "a successor that was rebuilt")
}

// TestReplicaOfAnEarlierPrimaryIsNotMostAdvanced: s2 went on receiving from s4 after s1 had replaced that.
func TestReplicaOfAnEarlierPrimaryIsNotMostAdvanced(t *testing.T) {
	t.Parallel()
	at := func(history string) change {
		return func(s *topology.Server) {
			last := state(history).Position().String()
			applied(last)(s)
			s.BinlogState, s.BinlogPos = state(history), position(last)
		}
	}
	c := cluster(server(1, at("0-4-34,0-1-37"), down), replica(2, 1, at("0-4-38"), received("0-4-38"), lost),
		replica(3, 1, at("0-4-34,0-1-37"), received("0-1-37"), lost), server(4, at("0-4-38"), readOnly))
	_, err := PlanFailover(c, policy(), Request{})
	require.ErrorContains(t, err, "s2 and s3 each have transactions that the other lacks; s2 lacks the last writes of s1")

	for named, promoted := range map[string]string{"": "s3", "s3": "s3", "s2": "s2"} {
		_, err = PlanFailover(c, policy(), Request{To: named})
		require.Error(t, err, named)
		p, err := PlanFailover(c, policy(), Request{To: named, Force: true})
		require.NoError(t, err, named)
		require.Equal(t, promoted, p.To, named)
		require.True(t, p.Lossy, named)
	}

	// Without s3, the fork still has more of the shared history than a replica that lags.
	c.Servers[2].Promotion = topology.MustNot
	c = cluster(append(c.Servers, replica(5, 1, at("0-4-10"), received("0-4-10"), lost))...)
	p, err := PlanFailover(c, policy(), Request{Force: true})
	require.NoError(t, err)
	require.Equal(t, "s2", p.To)
}

// unseen returns a server that has never answered.
func unseen(n int) topology.Server {
	s := server(n, down)
	return topology.Server{Settings: s.Settings, Evidence: s.Evidence}
}

// restartedWith returns a replica of s1 that has not connected since its restart.
func restartedWith(n int, history string) topology.Server {
	last := state(history).Position().String()
	return replica(n, 1, applied(last), received(last), lost, func(s *topology.Server) {
		s.BinlogState, s.BinlogPos = state(history), position(last)
		s.Replication[0].SourceServerID, s.Replication[0].ReadFile = 0, ""
	})
}

// TestForcedFailoverAfterRestartsPicksNoSideOfAFork: the primary s1 was never seen, and no channel shows its ID.
func TestForcedFailoverAfterRestartsPicksNoSideOfAFork(t *testing.T) {
	t.Parallel()
	plan := func(r Request, history2, history3 string) (Plan, error) {
		return PlanFailover(cluster(unseen(1), restartedWith(2, history2), restartedWith(3, history3)), policy(), r)
	}

	_, err := plan(Request{Force: true}, "0-2-16,0-1-21", "0-2-36")
	var refused *operation.RefusedError
	require.ErrorAs(t, err, &refused)
	require.Equal(t, []operation.Refusal{{Code: "diverged",
		Text: "the replicas have different histories, and it is not known which has the last writes of s1: " +
			"s2 has 0-1-21 and has logged 0-2-16,0-1-21; s3 has 0-2-36",
		Remedy: "start s1 again; or compare the replicas, and name the one to keep: lockstepctl failover SERVER --force"}},
		refused.Refusals)

	for _, name := range []string{"s2", "s3"} {
		p, err := plan(Request{To: name, Force: true}, "0-2-16,0-1-21", "0-2-36")
		require.NoError(t, err, name)
		require.Equal(t, name, p.To)
	}
	for _, lagging := range []string{"0-2-10", "0-2-16", "0-2-16,0-1-20", "0-1-20", "0-2-16,0-1-21"} {
		p, err := plan(Request{Force: true}, "0-2-16,0-1-21", lagging)
		require.NoError(t, err, lagging)
		require.Equal(t, "s2", p.To, lagging)
	}
}

// TestFormerPrimaryReusesNoGTID: a crash has cut 0-2-101 from s2. Its successor s1 had applied that, and has failed too.
func TestFormerPrimaryReusesNoGTID(t *testing.T) {
	t.Parallel()
	plan := func(r Request, replicas ...topology.Server) (Plan, error) {
		failed := server(1, applied("0-2-101"), down)
		return PlanFailover(cluster(append([]topology.Server{failed}, replicas...)...), policy(), r)
	}
	behind := func(n int, changes ...change) topology.Server {
		return replica(n, 1, append([]change{applied("0-2-100"), received("0-2-100"), threads("Connecting", "Yes")}, changes...)...)
	}

	_, err := plan(Request{}, behind(2))
	require.ErrorContains(t, err, "s2 has lost its own transaction 0-2-101")

	p, err := plan(Request{}, behind(2), behind(3))
	require.NoError(t, err)
	require.Equal(t, "s3", p.To, "its writes bear another server_id")

	p, err = plan(Request{}, behind(2), behind(3, applied("0-2-99"), received("0-2-99")))
	require.NoError(t, err)
	require.Equal(t, "s3", p.To, "it catches up from s2")

	mustNot := func(s *topology.Server) { s.Promotion = topology.MustNot }
	_, err = plan(Request{}, behind(2, applied("0-2-99"), received("0-2-99")), behind(3, mustNot))
	require.ErrorContains(t, err, "s2 has lost its own transaction 0-2-101", "its donor lacks it too")
	p, err = plan(Request{}, behind(2), behind(3, mustNot, applied("0-2-101"), received("0-2-101")))
	require.NoError(t, err)
	require.Equal(t, "s2", p.To, "its donor has it")

	_, err = plan(Request{Force: true}, behind(2))
	require.NoError(t, err)
	_, err = plan(Request{}, behind(2, received("0-2-101")))
	require.NoError(t, err, "it has fetched the transaction again")
	_, err = plan(Request{}, behind(2, func(s *topology.Server) { s.DomainID = 1 }))
	require.NoError(t, err, "it writes in another domain")
}
