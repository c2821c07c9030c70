package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

// Only the former primary s2 has acknowledged the last commit.
func TestServerThatIsBeingComparedPassesCommitsOn(t *testing.T) {
	t.Parallel()
	for _, comparing := range []bool{true, false} {
		marked := func(s *topology.Server) { s.Rebuilding, s.Comparing = "its flashback is unfinished", comparing }
		c := cluster(server(1, down), replica(2, 1, lost, marked, received("0-1-101")), replica(3, 1, lost))
		plan, err := PlanFailover(c, policy(), Request{})
		if !comparing {
			require.ErrorContains(t, err, "s2 has received more")
			continue
		}
		require.NoError(t, err)
		require.Equal(t, "s3", plan.To)
		require.Contains(t, plan.Reason, "s3 first catches up from s2")
	}
}

func TestRemedyForAnOutdatedPrimaryBesideAMarkedPartner(t *testing.T) {
	t.Parallel()
	marked := func(s *topology.Server) { s.Rebuilding, s.Comparing = "its flashback is unfinished", true }
	partner := replica(2, 1, lost, marked, received("0-1-101"))
	_, err := PlanFailover(cluster(server(1, readOnly, probedAs(topology.Outdated)), partner), policy(), Request{})
	require.ErrorContains(t, err, "lockstepctl recover s1 --config FILE --force")

	_, err = PlanFailover(cluster(server(1, down), partner), policy(), Request{})
	require.Error(t, err)
	require.NotContains(t, err.Error(), "lockstepctl recover s1")
}
