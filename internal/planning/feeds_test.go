package planning

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestFeedDoesNotDecide: a replica that has more by a feed from outside of the cluster only is not waited for.
func TestFeedDoesNotDecide(t *testing.T) {
	t.Parallel()
	fed := replica(2, 1, lost, external("feed"), applied("0-1-100,7-900-5"))
	run := func(other topology.Server) (Plan, error) {
		return PlanFailover(cluster(server(1, down), fed, other), policy(), Request{Kind: operation.Failover})
	}
	plan, err := run(replica(3, 1, lost))
	require.NoError(t, err)
	require.Equal(t, "s3", plan.To)
	_, err = run(replica(3, 1, lost, applied("0-1-100,7-900-2")))
	require.NoError(t, err, "s2 has all")
	_, err = run(replica(3, 1, lost, received("0-1-101"), applied("0-1-100,7-900-2")))
	require.ErrorContains(t, err, "no server has all transactions of all domains", "the primary may have had domain 7")
}

// named lists the steps of a plan that have a name, with what is sent.
func named(steps []Step, name string) []string {
	var out []string
	for _, st := range steps {
		if st.Name == name {
			out = append(out, st.Server+": "+st.Statement)
		}
	}
	return out
}

// TestOneFeedOfTwo: of two replicas with the same feed the one that is not promoted gets it from the other.
func TestOneFeedOfTwo(t *testing.T) {
	t.Parallel()
	fed := func(n int, seq string, changes ...change) topology.Server {
		return replica(n, 1, append([]change{external("feed"), applied("0-1-100,7-900-" + seq)}, changes...)...)
	}
	c := cluster(server(1, down), fed(2, "5", lost), fed(3, "7", lost))
	plan, err := PlanFailover(c, policy(), Request{Kind: operation.Failover})
	require.NoError(t, err)
	require.Equal(t, "s2", plan.To)
	require.Equal(t, []string{"s3: STOP SLAVE 'feed' SQL_THREAD"}, named(plan.Steps, "pause shared external channel"))
	i := slices.IndexFunc(plan.Steps, func(st Step) bool { return st.Name == "catch up on external channels" })
	require.Positive(t, i)
	level := func(s3 topology.Server) (bool, string) {
		return conditionOf(t, plan.Steps[i])(cluster(server(1, down), fed(2, "7", lost), s3), 0)
	}
	paused := func(s *topology.Server) { s.Replication[1].SQL = "No" }
	ok, why := level(fed(3, "8", lost, paused))
	require.False(t, ok)
	require.Contains(t, why, "s3 has 7-900-8, and can follow only when s2 has it too")
	ok, why = level(fed(3, "7", lost))
	require.False(t, ok, "s3 can still get ahead")
	require.Contains(t, why, "s3 still applies transactions from an external channel")
	ok, _ = level(fed(3, "7", lost, paused))
	require.True(t, ok)
	ok, _ = level(server(3, down))
	require.True(t, ok, "a replica that is down is not waited for")
	follow := named(slices.Concat(plan.Then...), "replicate from s2")
	require.Len(t, follow, 1)
	require.Contains(t, follow[0], "STOP SLAVE 'feed';")
	require.NotContains(t, follow[0], "START SLAVE 'feed'")

	other := func(s *topology.Server) { s.Replication[1].Host = "203.0.113.10" }
	plan, err = PlanFailover(cluster(server(1, down), fed(2, "5", lost), fed(3, "7", lost, other)), policy(),
		Request{Kind: operation.Failover})
	require.NoError(t, err)
	require.Empty(t, named(plan.Steps, "pause shared external channel"), "it is another one")

	ended := func(s *topology.Server) {
		s.SemiSync.ReplicaOn = true
		s.Replication[1].IO, s.Replication[1].SQL, s.Replication[1].IOErrno = "No", "No", 1595
	}
	plan, err = PlanFailover(cluster(server(1, down), replica(2, 1, lost), fed(3, "5", lost, ended)), policy(),
		Request{Kind: operation.Failover})
	require.NoError(t, err)
	require.Empty(t, named(slices.Concat(plan.Then...), "restart external channels"), "it was stopped when s1 was promoted")

	held := func(s *topology.Server) {
		s.Replication[1].IO, s.Replication[1].SQL, s.Replication[1].UsesGTID = "No", "No", true
	}
	plan, err = PlanFailover(cluster(server(1, down, external("feed")), fed(2, "5", lost, held)), policy(),
		Request{Kind: operation.Failover})
	require.NoError(t, err)
	require.Equal(t, []string{"s2: START SLAVE 'feed'"}, named(slices.Concat(plan.Then...), "start external channel"))
}
