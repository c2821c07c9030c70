package integration

import (
	"database/sql"
	"fmt"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	_ "github.com/lockstep-ha/lockstep/monitor/routing/sqldriver"
)

// TestDriverFollowsThePrimary does what the driver's errors say, then writes through a switchover and a failover.
func TestDriverFollowsThePrimary(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	c, m, _ := routed(t)
	daemon := httptest.NewServer(api.Handler(func() []*monitor.Monitor { return []*monitor.Monitor{m.Monitor} }))
	t.Cleanup(daemon.Close)
	open := func(password, parameters string) *sql.DB {
		db, err := sql.Open("lockstep", fmt.Sprintf("%s:%s@tcp(%s,%s,%s)/app?lockstepHold=2m&timeout=1m&%s",
			testdb.AppUser, password, c.Servers[0].Addr(), c.Servers[1].Addr(), c.Servers[2].Addr(), parameters))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, db.Close()) })
		return db
	}
	const trusting = "lockstepUser=" + testdb.MonitorUser
	viaDaemon := open(testdb.AppPassword, "lockstepCluster=test&lockstepURL="+url.QueryEscape(daemon.URL))
	require.Equal(t, 1, serverID(t, viaDaemon), "it needs no privilege")
	require.ErrorContains(t, open("wrong", trusting).PingContext(t.Context()), "Access denied")

	direct := open(testdb.AppPassword, trusting)
	err := direct.PingContext(t.Context())
	require.ErrorContains(t, err, "PROCESS")
	t.Log(err)
	_, grants, _ := strings.Cut(err.Error(), "run on the primary: ")
	c.Primary().MustExec(t, strings.Split(grants, "; ")...)
	require.NoError(t, c.WaitSync(t.Context()))
	require.Eventually(t, func() bool { return direct.PingContext(t.Context()) == nil }, time.Minute, 20*time.Millisecond)
	require.ErrorContains(t, open(testdb.AppPassword, "").PingContext(t.Context()), "set "+trusting)
	require.NoError(t, open(testdb.AppPassword, trusting+"&lockstepHold=0").PingContext(t.Context()),
		"the first statement waits for the start")

	c.Primary().MustExec(t, "GRANT SELECT ON lockstep.* TO "+testdb.AppUser)
	reading := open(testdb.AppPassword, fmt.Sprintf("%s&lockstepRead=any&lockstepInterval=%v&lockstepTimeout=%v", trusting, fastInterval, fastTimeout))
	require.Eventually(t, func() bool {
		var id int
		return reading.QueryRowContext(t.Context(), "SELECT @@server_id").Scan(&id) == nil && id != 1
	}, time.Minute, 20*time.Millisecond)
	rows := 0
	writeOn := func(server int) {
		t.Helper()
		for _, db := range []*sql.DB{direct, viaDaemon, reading} {
			rows++
			_, err := db.ExecContext(t.Context(), "INSERT INTO orders VALUES (?, 0, 0)", rows)
			require.NoError(t, err)
		}
		require.Equal(suite.Safety(t), fmt.Sprint(rows), c.Servers[server].MustQuery(t, "SELECT COUNT(*) FROM app.orders"))
	}
	writeOn(0)
	switchTo(t, m, "s2")
	writeOn(1)
	require.Equal(suite.Safety(t), 2, serverID(t, direct))
	until(t, m, time.Minute, "s1 follows", replicates("s1", "s2"))
	inSync(t, c, "s2")
	require.NoError(t, c.Servers[1].Kill())
	writeOn(serverID(t, direct) - 1)

	// The router tells a timeout from a lost connection by what go-sql-driver logs, which a new version could change.
	impatient := open(testdb.AppPassword, trusting+"&readTimeout=2s")
	require.Eventually(t, func() bool {
		return os.IsTimeout(impatient.QueryRowContext(t.Context(), "SELECT SLEEP(60)").Scan(new(int)))
	}, 2*time.Minute, 20*time.Millisecond)
}
