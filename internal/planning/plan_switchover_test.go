package planning

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDefaultChannelToAMemberIsNotExternal(t *testing.T) {
	t.Parallel()
	primary := server(1)
	primary.Replication = replica(1, 3, threads("No", "No")).Replication
	c := cluster(with(primary, stoppedFeed("feed")), replica(2, 1), replica(3, 1))
	plan, err := PlanSwitchover(c, policy(), Request{To: "s2", Force: true})
	require.NoError(t, err)
	require.Len(t, plan.Overrides, 1)
	require.Contains(t, plan.Overrides[0], "the channel 'feed' of s1 from 203.0.113.9:3306, outside the cluster")

	c = cluster(server(1, external(""), threads("No", "No")), replica(2, 1))
	_, err = PlanSwitchover(c, policy(), Request{To: "s2", Force: true})
	require.ErrorContains(t, err, "the default replication connection of s1 points to 203.0.113.9:3306")
}
