package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestRemedyOfNotReadOnly: a server is killed only where that is of use.
func TestRemedyOfNotReadOnly(t *testing.T) {
	t.Parallel()
	const waits = "s1 could not be set read-only: late; 2 " + commitsWait
	for name, x := range map[string]struct {
		flavor   topology.Flavor
		readOnly topology.Tri
		text     string
		want     string
	}{
		"MariaDB":                       {topology.MariaDB, topology.No, waits, remedyNotReadOnly},
		"MariaDB, nothing is known":     {topology.MariaDB, topology.No, "late", remedyNotReadOnly},
		"MySQL":                         {topology.MySQL, topology.No, waits, remedyNotReadOnlyMySQL},
		"MySQL, nothing is known":       {topology.MySQL, topology.No, "late", remedyNotReadOnlyMySQL},
		"MySQL, read-only":              {topology.MySQL, topology.Yes, "late", remedyNotSuperReadOnly},
		"MySQL, read-only, one commits": {topology.MySQL, topology.Yes, waits, remedyNotReadOnlyMySQL},
	} {
		m := &Monitor{env: snapshottest.Env(), store: store.New(snapshottest.Env())}
		m.ops.before = []topology.Server{{Settings: topology.Settings{Name: "s1"}, Flavor: x.flavor, ReadOnly: x.readOnly}}
		require.Equal(t, x.want, m.remedyNotReadOnly("s1", x.text), name)
		m.ops.before = nil
		require.Equal(t, remedyNotReadOnly, m.remedyNotReadOnly("s1", x.text), name)
	}
}
