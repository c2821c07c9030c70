package integration

import (
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// TestRebuildCountsOnlyTheDriversClients has a watching session and a client's with the same account on the target.
func TestRebuildCountsOnlyTheDriversClients(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	c := prepared(t, 3)
	m := leader(t, configOf(c, policy(func(p *operation.Policy) {
		p.RebuildCommand, p.KeepConnections = []string{"/bin/false"}, []string{testdb.RootUser}
	})))
	status := "SLAVE MONITOR"
	if c.Primary().MySQL() {
		status = "REPLICATION CLIENT"
	}
	c.Primary().MustExec(t, "GRANT PROCESS, "+status+" ON *.* TO "+testdb.AppUser)
	inSync(t, c, "s1")
	db, err := sql.Open("lockstep", fmt.Sprintf("%s:%s@tcp(%s,%s,%s)/app?lockstepUser=%s",
		testdb.AppUser, testdb.AppPassword, c.Servers[0].Addr(), c.Servers[1].Addr(), c.Servers[2].Addr(), testdb.MonitorUser))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	require.NoError(t, db.PingContext(t.Context()))

	s3, sessions := c.Servers[2], " FROM information_schema.PROCESSLIST WHERE USER='"+testdb.AppUser+"'"
	rebuild := monitor.Command{Action: monitor.ActRebuild, Server: "s3", DryRun: true}
	accepted := func() {
		t.Helper()
		serverSays(t, s3, "SELECT COUNT(*)"+sessions, "1")
		suite.Eventually(t, func(t testing.TB) bool {
			_, err := m.Command(t.Context(), rebuild)
			require.NoError(t, err)
			return true
		}, time.Minute, poll, "the rebuild is accepted")
	}
	accepted()
	watcher := s3.MustQuery(t, "SELECT MIN(ID)"+sessions)
	s3.MustExec(t, "KILL "+watcher)
	serverSays(t, s3, "SELECT COUNT(*)"+sessions+" AND ID="+watcher, "0")
	accepted()

	mustConnect(t, s3, testdb.AppUser)
	refusedAs(t, m, rebuild, "has_clients")
}
