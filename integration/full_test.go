package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// TestFullServerIsPromoted: writers take every connection of the new primary before a replica is connected to
// it, and their commits wait for one.
func TestFullServerIsPromoted(t *testing.T) {
	t.Parallel()
	t.Run("MariaDB", func(t *testing.T) {
		t.Parallel()
		promoteFull(t, testdb.Options{MaxConnections: 50})
	})
	t.Run("MySQL", func(t *testing.T) {
		t.Parallel()
		promoteFull(t, testdb.Options{Version: testdb.MySQL, MaxConnections: 50})
	})
}

func promoteFull(t *testing.T, o testdb.Options) {
	t.Helper()
	c := preparedWith(t, 3, o)
	s2 := c.Servers[1]
	c.Primary().MustExec(t, testdb.WriterTable(""))
	require.NoError(t, c.WaitSync(t.Context()))
	for range 30 {
		mustConnect(t, s2, testdb.AppUser)
	}
	m := leader(t, configOf(c, slower))
	w := testdb.StartWriter(t.Context(), func() (string, bool) {
		p, _, ok := m.Primary()
		return p.Address, ok
	}, testdb.WriterOptions{Clients: 35, Every: 200 * time.Millisecond, Timeout: fastTimeout}) // slow, so that the replicas stay level
	t.Cleanup(func() { w.Stop() })
	require.NoError(t, w.WaitAcked(t.Context(), 500))
	rec := endOf(t, m, accepted(t, m, to("s2")).ID, time.Minute)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	require.NoError(t, w.WaitAcked(t.Context(), w.Snapshot().Acked+500))
	until(t, m, time.Minute, "all replicas are connected", func(v monitor.View) bool { return replicates("s1", "s2")(v) && replicates("s3", "s2")(v) })
	suite.Eventually(t, func(t testing.TB) bool {
		return s2.MustQuery(t, "SELECT @@max_connections") == "50"
	}, time.Minute, 100*time.Millisecond, "it is set back")
	t.Logf("outages: %v", w.Stop().Outages)
	nothingLost(t, w, s2)
}

// takeAll takes all connections of the primary while its replicas are not connected.
func takeAll(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	for _, s := range c.Servers[1:] {
		s.MustExec(t, "STOP SLAVE IO_THREAD")
	}
	for err := error(nil); err == nil; {
		_, err = connectAs(t, c.Primary(), testdb.AppUser)
	}
	for _, s := range c.Servers[1:] {
		s.MustExec(t, "START SLAVE IO_THREAD")
	}
}

// TestConnectionsOfAFullServerAreSetBack when the monitor ends, but not where a person has set them.
func TestConnectionsOfAFullServerAreSetBack(t *testing.T) {
	t.Parallel()
	for name, person := range map[string]bool{"the monitor ends": false, "a person sets them": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := preparedWith(t, 3, testdb.Options{MaxConnections: 40})
			m := leader(t, configOf(c, slower))
			limit := func(t testing.TB) string { return c.Primary().MustQuery(t, "SELECT @@max_connections") }
			takeAll(t, c)
			untilServers(t, m, 30*time.Second, "it is raised", func(t testing.TB) bool { return limit(t) != "40" })
			if !person {
				m.stop()
				require.Equal(t, "40", limit(t))
				return
			}
			c.Primary().MustExec(t, "SET GLOBAL max_connections=500")
			until(t, m, 30*time.Second, "all are connected", func(v monitor.View) bool { return replicates("s2", "s1")(v) && replicates("s3", "s1")(v) })
			m.stop()
			require.Equal(t, "500", limit(t))
		})
	}
}
