package repair

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestWhenALargeLogIsLeftAlone(t *testing.T) {
	for name, change := range map[string]func(*Input, *topology.Server){
		"at the limit":     func(_ *Input, s *topology.Server) { s.UnindexedBinlog-- },
		"low disk":         func(_ *Input, s *topology.Server) { s.LowDisk = "1% free" },
		"backup":           func(_ *Input, s *topology.Server) { s.Activity.Backup = true },
		"flashback":        func(_ *Input, s *topology.Server) { s.Rebuilding = "flashback" },
		"maintenance":      func(_ *Input, s *topology.Server) { s.Maintenance = true },
		"never promoted":   func(_ *Input, s *topology.Server) { s.Promotion = topology.MustNot },
		"pause":            func(in *Input, _ *topology.Server) { in.State.Paused = true },
		"no auto_failover": func(in *Input, _ *topology.Server) { in.Policy.AutoFailover = false },
	} {
		in := healthy()
		in.Policy.AutoFailover = true
		in.Servers[1].UnindexedBinlog = serversql.MaxUnindexedBinlog + 1
		require.Equal(t, []string{"rotate_binlog s2"}, due(in))
		change(in, &in.Servers[1])
		require.Empty(t, rotateBinlog.Plan(in), name)
	}
}
