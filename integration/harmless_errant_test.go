package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

func TestMySQLFlushOnAReplicaIsAdopted(t *testing.T) {
	t.Parallel()
	c := mysqlCluster(t, 3)
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	m := leader(t, configOf(c, operating, slower))
	until(t, m, 20*time.Second, "settles", settled)
	s3.MustExec(t, "SET GLOBAL super_read_only=0", "CREATE TABLE app.errant (id INT PRIMARY KEY)", "SET GLOBAL super_read_only=1",
		"FLUSH SLOW LOGS")
	s2.MustExec(t, "FLUSH SLOW LOGS", "FLUSH BINARY LOGS", "FLUSH PRIVILEGES")
	primaryHas := func(t testing.TB, gtids string) bool {
		return s1.MustQuery(t, "SELECT GTID_SUBSET('"+gtids+"', @@gtid_executed)") == "1"
	}
	flushes := s2.MustQuery(t, "SELECT @@server_uuid") + ":1-2"
	untilServers(t, m, 30*time.Second, "only the replica that changed data is errant", func(t testing.TB) bool {
		v := m.View()
		return primaryHas(t, flushes) && !hasFault("errant", "s2")(v) && hasFault("errant", "s3")(v)
	})
	require.False(suite.Safety(t), primaryHas(t, s3.MustQuery(t, "SELECT @@server_uuid")+":1"))
	require.Equal(t, "s3#0", s3.MustQuery(t, "SELECT value FROM lockstep.state WHERE name='stamp' AND at IS NULL"))
}
