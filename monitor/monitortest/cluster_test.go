package monitortest_test

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/election/leader"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// virtual runs a test in a bubble, which fails if a goroutine outlives Close. The tests run in parallel, on equal addresses.
func virtual(t *testing.T, servers int, test func(*testing.T, *monitortest.Cluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := monitortest.NewCluster(servers)
		t.Cleanup(c.Close)
		test(t, c)
	})
}

func until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); time.Sleep(10 * time.Millisecond) {
		require.True(t, time.Now().Before(end), "not within a minute: %s", what)
	}
}

func primaryOf(m *monitor.Monitor) string {
	p, _, _ := m.Primary()
	return p.Name
}

func awaitHealth(t *testing.T, m *monitor.Monitor) {
	t.Helper()
	until(t, "the cluster is healthy", func() bool {
		v := m.View()
		return v.Health == monitor.HealthOK && v.Readiness.Ready && len(v.Faults) == 0 && v.Operations.Running == nil
	})
}

// failOver makes the primary fail, and returns its name once another server has replaced it.
func failOver(t *testing.T, m *monitor.Monitor, fail func(string)) (former string) {
	t.Helper()
	former = primaryOf(m)
	fail(former)
	until(t, "a failover", func() bool { return primaryOf(m) != "" && primaryOf(m) != former })
	return former
}

func switchOver(t *testing.T, m *monitor.Monitor, to string) {
	t.Helper()
	reply, err := m.Command(t.Context(), monitor.Command{Action: monitor.ActSwitchover, Server: to})
	require.NoError(t, err)
	_, err = m.WaitOperation(t.Context(), reply.ID)
	require.NoError(t, err)
	require.Equal(t, to, primaryOf(m))
}

func open(t *testing.T, driver, dsn string) *sql.DB {
	t.Helper()
	db, err := sql.Open(driver, dsn)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}

// connect opens one server with the plain driver.
func connect(t *testing.T, c *monitortest.Cluster, index int) *sql.DB {
	t.Helper()
	cfg := mysql.NewConfig()
	cfg.Net, cfg.Addr, cfg.DialFunc, cfg.Logger = "tcp", c.MonitorConfig().Servers[index].Address, c.Dial, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(cfg)
	require.NoError(t, err)
	db := sql.OpenDB(connector)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}

func TestFailedPrimariesAreReplacedAndRejoined(t *testing.T) {
	for _, servers := range []int{3, 5} {
		t.Run(fmt.Sprint(servers), func(t *testing.T) {
			virtual(t, servers, func(t *testing.T, c *monitortest.Cluster) {
				m := c.StartMonitor()
				require.Equal(t, "db1", primaryOf(m))
				for _, fail := range []func(string){c.Crash, c.Freeze, c.Crash} {
					c.Resume(failOver(t, m, fail))
					awaitHealth(t, m)
				}
			})
		})
	}
}

func TestSwitchoverRightAfterTheStart(t *testing.T) {
	for _, servers := range []int{2, 3} {
		t.Run(fmt.Sprint(servers), func(t *testing.T) {
			virtual(t, servers, func(t *testing.T, c *monitortest.Cluster) {
				first := c.StartMonitor()
				switchOver(t, first, "db2")
				second := c.StartMonitor()
				require.Equal(t, "db2", primaryOf(second))
				require.Equal(t, election.Secondary, second.View().Monitor.Role)
			})
		})
	}
}

func TestClusterReopensAfterAllServersCrash(t *testing.T) {
	virtual(t, 3, func(t *testing.T, c *monitortest.Cluster) {
		m := c.StartMonitor()
		for _, change := range []func(string){c.Crash, c.Crash, c.Freeze, c.Resume, c.Resume} {
			for _, server := range []string{"db1", "db2", "db3"} {
				change(server)
			}
			time.Sleep(100 * time.Millisecond)
		}
		awaitHealth(t, m)
	})
}

func TestRecommendedConfig(t *testing.T) {
	virtual(t, 3, func(t *testing.T, c *monitortest.Cluster) {
		cfg := monitor.RecommendedConfig(t.TempDir())
		cfg.Cluster, cfg.Servers, cfg.User, cfg.Policy.ReplicationUser = "shop", c.MonitorConfig().Servers, "mine", "repl"
		cfg.ClusterID, cfg.ClusterKey = "shop-1", strings.Repeat("k", 32)
		m, err := monitor.New(cfg, monitor.WithDialer(c.Dial))
		require.NoError(t, err)
		var running sync.WaitGroup
		running.Go(func() { _ = m.Run(t.Context()) })
		t.Cleanup(running.Wait)
		time.Sleep(time.Minute)
		require.Empty(t, m.View().Faults)
		awaitHealth(t, m)
		c.Resume(failOver(t, m, c.Freeze))
		until(t, "db1 rejoins", func() bool { return m.View().Servers[0].Source != "" })
	})
}

func TestMonitorConfigCausesNoWarning(t *testing.T) {
	virtual(t, 3, func(t *testing.T, c *monitortest.Cluster) {
		var log strings.Builder
		c.StartMonitor(monitor.WithSlog(slog.New(slog.NewTextHandler(&log, nil))))
		c.Close()
		synctest.Wait()
		require.NotEmpty(t, log.String())
		require.NotContains(t, log.String(), "config_warning")
	})
}

func TestDriverFollowsThePrimary(t *testing.T) {
	virtual(t, 3, func(t *testing.T, c *monitortest.Cluster) {
		m, db := c.StartMonitor(), open(t, "lockstep", c.DSN())
		write := func() {
			_, err := db.ExecContext(t.Context(), "UPDATE stock SET n = ?", 1)
			require.NoError(t, err)
			var id int
			require.NoError(t, db.QueryRowContext(t.Context(), "SELECT @@server_id").Scan(&id))
			require.Equal(t, primaryOf(m), fmt.Sprint("db", id))
		}
		write()
		c.Crash("db1")
		write()
		switchOver(t, m, "db3")
		write()
		c.Resume("db1")
		until(t, "all servers have all writes", func() bool {
			return c.Transactions("db1") == 3 && c.Transactions("db2") == 3 && c.Transactions("db3") == 3
		})
	})
}

func TestKeptConnFollowsASwitchover(t *testing.T) {
	virtual(t, 3, func(t *testing.T, c *monitortest.Cluster) {
		m := c.StartMonitor()
		conn, err := open(t, "lockstep", c.DSN()).Conn(t.Context())
		require.NoError(t, err)
		defer func() { require.NoError(t, conn.Close()) }()
		for _, to := range []string{"db2", "db3"} {
			_, err = conn.ExecContext(t.Context(), "DELETE FROM t")
			require.NoError(t, err)
			began := time.Now()
			switchOver(t, m, to)
			require.Less(t, time.Since(began), monitor.DrainTime, "the switchover has waited for an idle session")
		}
		for _, to := range []string{"db1", "db2", "db3"} {
			_, err = conn.ExecContext(t.Context(), "DELETE FROM t")
			require.NoError(t, err, "a router that has long been idle must notice the switchover too")
			time.Sleep(15 * time.Second)
			switchOver(t, m, to)
		}
	})
}

func TestRouterReadsItsWriteFromAReplica(t *testing.T) {
	virtual(t, 3, func(t *testing.T, c *monitortest.Cluster) {
		dsn, _, _ := strings.Cut(c.DSN(), "&")
		r, err := routing.Open(routing.FromMonitor(c.StartMonitor()), routing.Options{DSN: dsn})
		require.NoError(t, err)
		defer func() { require.NoError(t, r.Close()) }()
		token, err := r.Write(t.Context(), func(tx *sql.Tx) error {
			_, err := tx.ExecContext(t.Context(), "DELETE FROM t")
			return err
		})
		require.NoError(t, err)
		db, err := r.Replica(t.Context(), routing.Session(token))
		require.NoError(t, err)
		var id int
		require.NoError(t, db.QueryRowContext(t.Context(), "SELECT @@server_id").Scan(&id))
		require.NotEqual(t, 1, id)
		require.Equal(t, 1, c.Transactions(fmt.Sprint("db", id)))
	})
}

func TestWriteToAFrozenPrimaryIsDiscardedByACrash(t *testing.T) {
	virtual(t, 3, func(t *testing.T, c *monitortest.Cluster) {
		m, db := c.StartMonitor(), connect(t, c, 0)
		require.NoError(t, db.PingContext(t.Context()))
		failOver(t, m, func(server string) {
			c.Freeze(server)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := db.ExecContext(ctx, "DELETE FROM t")
			require.ErrorIs(t, err, context.DeadlineExceeded)
		})
		c.Resume("db1")
		time.Sleep(time.Second)
		require.Equal(t, 1, c.Transactions("db1"))
		c.Crash("db1")
		c.Resume("db1")
		awaitHealth(t, m)
		require.Zero(t, c.Transactions("db1"))
	})
}

func TestLeadership(t *testing.T) {
	virtual(t, 3, func(t *testing.T, c *monitortest.Cluster) {
		var leaders, terms atomic.Int32
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		for range 2 {
			e, err := leader.New(c.LeaderConfig("jobs"))
			require.NoError(t, err)
			running.Go(func() {
				_ = e.Run(t.Context(), func(ctx context.Context) error {
					terms.Add(1)
					leaders.Add(1)
					<-ctx.Done()
					leaders.Add(-1)
					return nil
				})
			})
		}
		after := func(change func(string), server string, wantLeaders, wantTerms int32) {
			change(server)
			time.Sleep(4 * time.Second)
			require.Equal(t, []int32{wantLeaders, wantTerms}, []int32{leaders.Load(), terms.Load()})
		}
		until(t, "an election", func() bool { return leaders.Load() == 1 })
		after(c.Crash, "db1", 1, 1)
		after(c.Freeze, "db2", 0, 1)
		after(c.Resume, "db2", 1, 2)
	})
}

func TestStatements(t *testing.T) {
	virtual(t, 2, func(t *testing.T, c *monitortest.Cluster) {
		primary, replica := connect(t, c, 0), connect(t, c, 1)
		for _, x := range []struct {
			db           *sql.DB
			statements   string
			args         []any
			refusal      uint16
			transactions int
		}{
			{db: primary, statements: "insert into t values (1);REPLACE t VALUES (1)", transactions: 2},
			{db: primary, statements: "BEGIN;UPDATE t SET a=1;DELETE\nFROM t;COMMIT", transactions: 1},
			{db: primary, statements: "START TRANSACTION;DELETE FROM t;ROLLBACK;COMMIT"},
			{db: primary, statements: "SET @a=1;SELECT GET_LOCK('a', 0), @a"},
			{db: primary, statements: "SELECT a FROM t WHERE b='run.x'", refusal: 1064},
			{db: primary, statements: "DROP TABLE t", refusal: 1064},
			{db: primary, statements: "DELETE FROM t WHERE a=?", args: []any{1}, refusal: 1047},
			{db: replica, statements: "DELETE FROM t", refusal: 1290},
			{db: replica, statements: "BEGIN;DELETE FROM t", refusal: 1290},
		} {
			before := c.Transactions("db1")
			var err error
			for statement := range strings.SplitSeq(x.statements, ";") {
				require.NoError(t, err, x.statements)
				_, err = x.db.ExecContext(t.Context(), statement, x.args...)
			}
			if x.refusal == 0 {
				require.NoError(t, err, x.statements)
			} else {
				require.ErrorIs(t, err, &mysql.MySQLError{Number: x.refusal}, x.statements)
			}
			require.Equal(t, x.transactions, c.Transactions("db1")-before, x.statements)
		}
	})
}

func TestSingleServerConfirmsWrites(t *testing.T) {
	virtual(t, 1, func(t *testing.T, c *monitortest.Cluster) {
		require.Equal(t, "db1", primaryOf(c.StartMonitor()))
		_, err := open(t, "lockstep", c.DSN()).ExecContext(t.Context(), "DELETE FROM t")
		require.NoError(t, err)
		require.Equal(t, 1, c.Transactions("db1"))
	})
}

func TestCloseLeavesNothing(t *testing.T) {
	virtual(t, 3, func(t *testing.T, c *monitortest.Cluster) {
		m, address := c.StartMonitor(), c.MonitorConfig().Servers[0].Address
		_, err := c.Dial(t.Context(), "tcp", address) // it is neither read nor closed
		require.NoError(t, err)
		c.Freeze("db2")
		c.Crash("db3")
		c.Close()
		require.Empty(t, primaryOf(m))
		c.Resume("db3")
		_, err = c.Dial(t.Context(), "tcp", address)
		require.ErrorContains(t, err, "refused")
		require.PanicsWithValue(t, "monitortest: the cluster is closed: call StartMonitor before Close", func() { c.StartMonitor() })
	})
}

func TestMistakesAreExplained(t *testing.T) {
	virtual(t, 1, func(t *testing.T, c *monitortest.Cluster) {
		require.PanicsWithValue(t, "monitortest: a cluster cannot have 0 servers: ask for 1 to 9", func() { monitortest.NewCluster(0) })
		require.PanicsWithValue(t, `monitortest: no server is named "db2": use one of db1`, func() { c.Crash("db2") })
		_, err := c.Dial(t.Context(), "tcp", "127.0.0.1:2")
		require.EqualError(t, err, `monitortest: no server has the address "127.0.0.1:2": use one of 127.0.0.1:1`)
		c.Crash("db1")
		defer func() { require.Contains(t, recover(), "the monitor has not started within 30s") }()
		c.StartMonitor()
	})
}

func TestNeedsNoFurtherModule(t *testing.T) {
	t.Parallel()
	modules := func(pkg string) []string {
		out, err := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", pkg).Output()
		require.NoError(t, err)
		return strings.Fields(string(out))
	}
	require.Subset(t, modules(".."), modules("."))
}
