package planning

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestNeverStarted(t *testing.T) {
	t.Parallel()
	skipped := link(func(r *topology.Replication) { r.IO, r.SQL, r.SourceServerID = "No", "No", 0 })
	recent := func(s *topology.Server) { s.StartedAt = start - time.Minute }
	delayed := link(func(r *topology.Replication) { r.Delay = 3600 })
	for name, x := range map[string]struct {
		c    Cluster
		want bool
	}{
		"restarted with the primary": {cluster(server(1, recent), replica(2, 1, skipped, recent), replica(3, 1)), true},
		"restarted alone":            {cluster(server(1), replica(2, 1, skipped, recent), replica(3, 1)), false},
		"the only replica":           {cluster(server(1), replica(2, 1, skipped)), true},
		"the only acknowledger":      {cluster(server(1, strong), replica(2, 1, skipped, acknowledges), replica(3, 1)), true},
		"stopped by an operator":     {cluster(server(1, strong), replica(2, 1, threads("No", "No"))), false},
		"delayed":                    {cluster(server(1, strong), replica(2, 1, skipped, delayed)), false},
		"in maintenance":             {cluster(server(1, strong), replica(2, 1, skipped, maintenance)), false},
	} {
		reason, _ := Stray(x.c, 1)
		require.Equal(t, x.want, reason != "", name)
	}
}
