package integration

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

func TestStrongReadsAvoidAReplacedPrimary(t *testing.T) {
	t.Parallel()
	readBesideReplacedPrimary(t, "")
}

func TestMySQLStrongReadsAvoidAReplacedPrimary(t *testing.T) {
	t.Parallel()
	readBesideReplacedPrimary(t, testdb.MySQL)
}

// readBesideReplacedPrimary cuts the primary off together with a router. The primary lock stays there for an hour, so only the
// read lease can stop that router.
func readBesideReplacedPrimary(t *testing.T, version string) {
	t.Helper()
	c := preparedWith(t, 3, testdb.Options{Version: version})
	ctx, old, partition := t.Context(), c.Primary(), newLink(t)
	old.MustExec(t, "CREATE TABLE app.late (id INT PRIMARY KEY)")
	longLocks := func(cfg *monitor.Config) { cfg.WaitTimeoutFloor = time.Hour }
	m := leader(t, configOf(c, slower, longLocks, func(cfg *monitor.Config) {
		cfg.Servers[0].Address = partition.to(t, old.Addr())
	}))
	beside := start(t, configOf(c, named("beside"), slower, longLocks, func(cfg *monitor.Config) {
		cfg.Passive = true
		for i := 1; i < len(cfg.Servers); i++ {
			cfg.Servers[i].Address = partition.to(t, cfg.Servers[i].Address)
		}
	}))
	until(t, m, time.Minute, "the delay applies", revocable)
	until(t, beside, time.Minute, "s1 is the primary", offers("s1"))
	r := router(t, routing.FromMonitor(beside.Monitor))
	read := func(limit time.Duration) (rows int, err error) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		err = r.Primary().QueryRowContext(ctx, "SELECT COUNT(*) FROM app.late").Scan(&rows)
		return rows, err
	}
	_, err := read(time.Minute)
	require.NoError(t, err)

	// The replicas connect directly, so they lose the primary by a freeze.
	partition.set(linkDrop)
	require.NoError(t, old.Freeze())
	v := until(t, m, time.Minute, "a replica is promoted", otherThan("s1"))
	require.NoError(t, old.Thaw())
	write, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, err = router(t, routing.FromMonitor(m.Monitor), holding(time.Minute)).Primary().ExecContext(write, "INSERT INTO app.late VALUES (1)")
	require.NoError(t, err, v.Primary.Name)
	suite.Never(suite.Safety(t), func(testing.TB) bool {
		rows, err := read(200 * time.Millisecond)
		return err == nil && rows == 0
	}, 3*time.Second, 20*time.Millisecond, "a read has missed a confirmed write")
}
