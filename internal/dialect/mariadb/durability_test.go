package mariadb

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestTruncates(t *testing.T) {
	for _, x := range []struct {
		version, role string
		replicaSide   bool
		want          topology.Tri
	}{
		{"10.5.27", "IDLE_SLAVE", true, topology.No},
		{"10.6.18", "AUTH_MASTER", true, topology.Yes},
		{"10.6.18", "IDLE_SLAVE", false, topology.Unknown},
		{"10.6.19", "AUTH_MASTER", true, topology.No},
		{"10.10.7", "AUTH_MASTER", true, topology.Yes},
		{"10.11.8", "AUTH_MASTER", true, topology.Yes},
		{"10.11.9", "IDLE_SLAVE", false, topology.Yes},
		{"10.11.9", "", true, topology.Unknown},
		{"11.3.2", "AUTH_MASTER", true, topology.Yes},
		{"11.4.3", "AUTH_MASTER", true, topology.No},
		{"11.8.2", "ACTIVE_SLAVE", true, topology.Yes},
	} {
		s := topology.Server{SemiSync: topology.SemiSync{ReplicaOn: x.replicaSide}}
		s.Version, _ = topology.ParseVersion(x.version)
		require.Equal(t, x.want, Truncates(s, x.role), "%+v", x)
	}
}

func TestParseDurability(t *testing.T) {
	for _, x := range []struct {
		sync, flush  string
		truncates    topology.Tri
		end, commits bool
	}{
		{"1", "1", topology.No, true, true},
		{"1", "1", topology.Yes, false, false},
		{"1", "1", topology.Unknown, false, false},
		{"1", "3", topology.Yes, false, true},
		{"1", "2", topology.No, true, false},
		{"100", "3", topology.No, false, false},
		{"1000000001", "3", topology.No, false, false},
		{"NULL", "NULL", topology.No, false, false},
	} {
		d := ParseDurability(result(map[string]string{"sync_binlog": x.sync, "flush_log": x.flush}).Row(0), x.truncates)
		require.Equal(t, x.end, d.KeepsBinlogEnd(), "%+v", x)
		require.Equal(t, x.commits, d.KeepsCommits(), "%+v", x)
		require.Equal(t, x.sync == "1000000001", d.Relaxed, "%+v", x)
	}
}
