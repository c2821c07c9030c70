package live

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// TestPromotedServerIsFound: a failover was cut short before every replica had been told,
// the former primary stays away, and the monitor that takes over was just started.
func TestPromotedServerIsFound(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.Crash(0)
	c.away = "s1"
	promoted := c.together()
	c.monitors[0].stop()
	c.monitors = nil
	other := c.Servers[map[string]int{"s2": 2, "s3": 1}[promoted]]
	former, _, err := mariadb.ChangeSource(version, mariadb.Source{Address: c.Servers[0].Addr(), User: "repl", Password: "secret"})
	require.NoError(t, err)
	person := dial(t, other.Addr())
	for _, statement := range []string{mariadb.StopReplica(""), former, mariadb.StartReplica("")} {
		_, err := person.ExecContext(t.Context(), statement)
		require.NoError(t, err, strings.Fields(statement)[0])
	}
	c.start("b")
	require.Equal(t, promoted, c.together())
}
