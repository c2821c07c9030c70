package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestResetBesideABackup(t *testing.T) {
	t.Parallel()
	backup := func(a topology.Activity) func(*topology.Server) {
		return func(s *topology.Server) { s.Activity, s.Activity.Backup = a, true }
	}
	locked := func(s *topology.Server) { s.Locked = true }
	holder := topology.Activity{Holders: []topology.Session{{ID: 7}}}
	for name, x := range map[string]struct {
		servers []topology.Server
		locked  string
	}{
		"on a replica":          {list(server(1), replica(2, 1, locked)), "s2"},
		"on the primary":        {list(server(1, backup(holder)), replica(2, 1)), "s1"},
		"of an unknown session": {list(server(1, backup(topology.Activity{Kept: true})), replica(2, 1)), "s1"},
		"without a lock":        {list(server(1, backup(topology.Activity{})), replica(2, 1)), ""},
	} {
		c := Cluster{Servers: x.servers, Graph: topology.NewGraph(x.servers)}
		_, err := PlanReset(c, policy(), Request{Kind: operation.ResetReplication})
		if x.locked == "" {
			require.NoError(t, err, name)
			continue
		}
		text := "a backup or another session has locked " + x.locked
		var refusal *operation.RefusedError
		require.ErrorAs(t, err, &refusal, name)
		require.Len(t, refusal.Refusals, 1, name)
		require.Equal(t, "locked", refusal.Refusals[0].Code, name)
		require.Equal(t, text, refusal.Refusals[0].Text, name)

		plan, err := PlanReset(c, policy(), Request{Kind: operation.ResetReplication, Force: true})
		require.NoError(t, err, name)
		require.Equal(t, []string{text}, plan.Overrides, name)
	}
}
