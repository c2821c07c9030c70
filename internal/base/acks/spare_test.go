package acks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestCommitsSpareAReplicaOnlyIfAnotherAcknowledges(t *testing.T) {
	t.Parallel()
	acknowledges := func(s *topology.Server) { s.SemiSync.ReplicaOn = true }
	remote := func(s *topology.Server) { s.Site = "b" }
	maintained := func(s *topology.Server) { s.Maintenance = true }
	type changes = []func(*topology.Server)
	for name, x := range map[string]struct {
		// s3 is what is left beside s2, which acknowledges from another site.
		s3                 changes
		crossSite, standIn bool
		want               Remainder
	}{
		"acknowledges":         {s3: changes{acknowledges}, want: Remainder{Acknowledging: 1}},
		"semi-sync is off":     {},
		"delayed":              {s3: changes{func(s *topology.Server) { s.Replication[0].Delay = 3600 }}},
		"stopped":              {s3: changes{acknowledges, func(s *topology.Server) { s.Replication[0].IO = "No" }}},
		"down":                 {s3: changes{acknowledges, func(s *topology.Server) { s.Evidence = topology.Refused }}},
		"in maintenance":       {s3: changes{acknowledges, maintained}},
		"being rebuilt":        {s3: changes{acknowledges, func(s *topology.Server) { s.Rebuilding = "it has begun" }}},
		"not reconnected":      {s3: changes{acknowledges, func(s *topology.Server) { s.SemiSync.ReplicaStatus = topology.No }}},
		"until it reconnects":  {s3: changes{func(s *topology.Server) { s.SemiSync.ReplicaStatus = topology.Yes }}},
		"enlisted":             {s3: changes{remote}, crossSite: true, want: Remainder{Enlistable: 1}},
		"neighbor":             {crossSite: true},
		"neighbor stands in":   {crossSite: true, standIn: true, want: Remainder{Enlistable: 1}},
		"nobody enlists":       {standIn: true},
		"enlisting is barred":  {s3: changes{remote, maintained}, crossSite: true},
		"enlisting would lose": {s3: changes{remote, func(s *topology.Server) { s.Replication[0].SQL = "No" }}, crossSite: true},
	} {
		s := oneAcknowledger()
		remote(&s[1])
		for _, change := range x.s3 {
			change(&s[2])
		}
		rule, g := NewRule(x.crossSite, x.standIn, s), topology.NewGraph(s)
		left := Without("s2", rule.Standings(s, g, 0), 1)
		x.want.Needed = 1
		require.Equal(t, x.want, left, name)
		require.Equal(t, x.want.Acknowledging == 1, left.Seamless(), name)
		require.Equal(t, x.want.Acknowledging+x.want.Enlistable == 1, left.Suffices(), name)
		if len(topology.Acknowledgers(s, g, 0)) == 1 {
			require.Equal(t, left.Suffices(), rule.Supply(s, g, 0).Risk() == "", "the verdict disagrees: %s", name)
		}
	}
}

func TestCommitsSpareAReplicaThatDoesNotAcknowledge(t *testing.T) {
	t.Parallel()
	s := oneAcknowledger()
	s[1].Maintenance = true
	require.True(t, Without("s3", Rule{}.Standings(s, topology.NewGraph(s), 0), 1).Seamless())
}
