package integration

import (
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// BenchmarkFirstRow measures from sql.Open to the first row. A driver that assumes the wrong timing has to replace its monitor.
func BenchmarkFirstRow(b *testing.B) {
	c := prepared(b, 3)
	leader(b, configOf(c, func(cfg *monitor.Config) {
		cfg.Interval, cfg.Timeout, cfg.WaitTimeoutFloor = time.Second, 2*time.Second, 0
	}))
	status := "SLAVE MONITOR"
	if c.Primary().MySQL() {
		status = "REPLICATION CLIENT"
	}
	c.Primary().MustExec(b, "GRANT PROCESS, "+status+" ON *.* TO "+testdb.AppUser)
	require.NoError(b, c.WaitSync(b.Context()))
	dsn := fmt.Sprintf("%s:%s@tcp(%s,%s,%s)/app?lockstepUser=%s", testdb.AppUser, testdb.AppPassword,
		c.Servers[0].Addr(), c.Servers[1].Addr(), c.Servers[2].Addr(), testdb.MonitorUser)
	for _, x := range []struct{ name, driver, dsn string }{
		{"go-sql-driver", "mysql", c.Primary().DSN(testdb.AppUser)},
		{"locks", "lockstep", dsn},
		{"locks, other timing", "lockstep", dsn + "&lockstepTimeout=3s"},
	} {
		firstRow := func(b *testing.B) {
			db, err := sql.Open(x.driver, x.dsn)
			require.NoError(b, err)
			require.NoError(b, db.QueryRowContext(b.Context(), "SELECT 1").Scan(new(int)))
			b.StopTimer()
			require.NoError(b, db.Close())
			b.StartTimer()
		}
		b.Run(x.name, func(b *testing.B) {
			firstRow(b) // the monitor may have settled only just now
			for b.Loop() {
				firstRow(b)
			}
		})
	}
}
