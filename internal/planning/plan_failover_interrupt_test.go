package planning

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestIOThreadIsKilledOnlyWhereItsLoginWouldHang(t *testing.T) {
	t.Parallel()
	kills := func(primary topology.Evidence, s topology.Server) bool {
		f := failoverPlanner{from: topology.Server{Probe: topology.Probe{Evidence: primary}}}
		return slices.Contains(f.revokeIO(s, "").sql, serversql.KillIOThread)
	}
	require.True(t, kills(topology.TimedOut, replica(2, 1, acknowledges)))
	require.False(t, kills(topology.WriteFailed, replica(2, 1, acknowledges)))
	require.False(t, kills(topology.TimedOut, replica(2, 1)))
	for name, change := range map[string]func(*topology.Server){
		"MariaDB 11":   func(s *topology.Server) { s.Version.Major = 11 },
		"MySQL":        func(s *topology.Server) { s.Flavor = topology.MySQL },
		"connecting":   func(s *topology.Server) { s.Replication[0].IO = "Connecting" },
		"two channels": func(s *topology.Server) { s.Replication = append(s.Replication, topology.Replication{Name: "other"}) },
	} {
		require.False(t, kills(topology.TimedOut, replica(2, 1, acknowledges, change)), name)
	}
}
