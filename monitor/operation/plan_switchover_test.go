package operation

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDefaultChannelToAMemberIsNotExternal(t *testing.T) {
	t.Parallel()
	primary := server(1)
	primary.Replication = replica(1, 3, threads("No", "No")).Replication
	c := cluster(with(primary, external("feed")), replica(2, 1), replica(3, 1))
	plan, err := PlanSwitchover(c, policy(), Request{To: "s2", Force: true})
	require.NoError(t, err)
	require.Equal(t, []string{"the primary s1 replicates from 203.0.113.9:3306, outside the cluster"}, plan.Overrides)

	c = cluster(server(1, external(""), threads("No", "No")), replica(2, 1))
	_, err = PlanSwitchover(c, policy(), Request{To: "s2", Force: true})
	require.ErrorContains(t, err, "the default replication connection of s1 points to 203.0.113.9:3306")
}

// Demotion turns the replica side of semi-sync on, which disconnects the other channels.
func TestDemotedMySQLPrimaryRestartsExternalChannels(t *testing.T) {
	t.Parallel()
	for _, newNames := range []bool{false, true} {
		primary := server(1, executed(oneUUID, oneUUID+":1-9"), strong, external("feed"))
		primary.SemiSync.ReplicaOn, primary.SemiSync.NewNames = false, newNames
		c := cluster(primary, myReplica(2, twoUUID, "", oneUUID+":1-9", acknowledges))
		plan, err := PlanSwitchover(c, policy(), Request{To: "s2", Force: true})
		require.NoError(t, err)
		require.Contains(t, plan.String(), "s1: restart external channels")
	}
}
