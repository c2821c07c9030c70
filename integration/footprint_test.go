package integration

import (
	"database/sql"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// footprint is what one account has done on one server, by the general log. Statements and ProcessLists are per second.
type footprint struct {
	User                     string
	Logins, Connections      int
	Statements, ProcessLists float64
}

// footprints counts semicolons, because MariaDB logs a batch as one entry. MySQL ends an entry with one.
const footprints = `SELECT SUBSTRING_INDEX(SUBSTRING_INDEX(user_host,']',1),'[',-1) AS user,
	SUM(command_type='Connect') AS logins, COUNT(DISTINCT thread_id) AS connections,
	SUM(1+LENGTH(argument)-LENGTH(REPLACE(CAST(argument AS BINARY),';',''))-(RIGHT(argument,1)=';'))/? AS statements,
	SUM(INSTR(CAST(argument AS BINARY),'PROCESSLIST')>0)/? AS processlists
	FROM mysql.general_log WHERE event_time>=FROM_UNIXTIME(?/1000) GROUP BY 1`

// overBudget logs all statements for longer than the period of the frequent checks, and lists the accounts that did too much.
func overBudget(t *testing.T, c *testdb.Cluster, budgets map[string]footprint) (excess []string) {
	t.Helper()
	began := time.Now()
	for _, s := range c.Servers {
		s.MustExec(t, "SET GLOBAL log_output='TABLE', general_log=1")
	}
	time.Sleep(6 * time.Second)
	for _, s := range c.Servers {
		s.MustExec(t, "SET GLOBAL general_log=0")
	}
	seconds := time.Since(began).Seconds()
	for _, s := range c.Servers {
		var all []footprint
		require.NoError(t, s.Root().SelectContext(t.Context(), &all, footprints, seconds, seconds, began.UnixMilli()))
		for user, most := range budgets {
			i := slices.IndexFunc(all, func(f footprint) bool { return f.User == user })
			if i < 0 {
				excess = append(excess, user+" has sent nothing to "+s.Name())
				continue
			}
			f := all[i]
			found := fmt.Sprintf("%s: %+v", s.Name(), f)
			t.Log(found)
			if f.Logins > most.Logins || f.Connections > most.Connections || f.Statements > most.Statements ||
				f.ProcessLists > most.ProcessLists {
				excess = append(excess, found)
			}
		}
	}
	return excess
}

// staysWithinBudget counts what the monitors and drivers send, with each number of followers, and ten times as many
// clients and tables.
func staysWithinBudget(t *testing.T, c *testdb.Cluster, sizes ...int) {
	t.Helper()
	p := c.Primary()
	p.MustExec(t, "CREATE USER follower IDENTIFIED BY 'pw', driver IDENTIFIED BY 'pw'", "GRANT ALL ON *.* TO follower, driver")
	// With SUPER, a session that logs in during a measurement leaves MariaDB's general log, and is never counted again.
	p.MustExec(t, "REVOKE SUPER ON *.* FROM follower, driver")
	require.NoError(t, c.WaitSync(t.Context()))
	usual := func(cfg *monitor.Config) {
		cfg.Interval, cfg.TrustedLockUsers = time.Second, []string{testdb.MonitorUser, "follower"}
	}
	leader(t, configOf(c, usual))
	var secondaries []running
	for _, n := range sizes {
		for i := len(secondaries); i < n; i++ {
			secondaries = append(secondaries, start(t, configOf(c, usual, named(fmt.Sprint("m", i)), func(cfg *monitor.Config) {
				cfg.User, cfg.Password = "follower", "pw"
			})))
			db, err := sql.Open("lockstep", fmt.Sprintf("driver:pw@tcp(%s,%s,%s)/app?lockstepRead=any&lockstepUser=%s",
				p.Addr(), c.Servers[1].Addr(), c.Servers[2].Addr(), testdb.MonitorUser))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, db.Close()) })
			for k := range 10 {
				mustConnect(t, p, testdb.AppUser)
				p.MustExec(t, fmt.Sprintf("CREATE TABLE app.t%d_%d (id INT PRIMARY KEY)", i, k))
			}
		}
		lateHeartbeats := float64(n) / 10 // any periodic check would read twice as many
		const primaryLogins = 2           // one every 3 s
		budgets := map[string]footprint{
			testdb.MonitorUser: {Logins: primaryLogins, Connections: 3 + primaryLogins, Statements: 30, ProcessLists: 5},
			"follower":         {Connections: 2 * n, Statements: 5 * float64(n), ProcessLists: lateHeartbeats},
			"driver":           {Connections: n, Statements: 5 * float64(n), ProcessLists: lateHeartbeats},
		}
		// A start, or a pause of the machine, is no steady state.
		excess := overBudget(t, c, budgets)
		for deadline := time.Now().Add(2 * time.Minute); len(excess) > 0 && time.Now().Before(deadline); {
			excess = overBudget(t, c, budgets)
		}
		require.Empty(t, excess, "with %d followers of each kind", n)
	}

	resting := secondaries[0]
	until(t, resting, 5*time.Second, "a secondary follows", offers("s1"))
	changedPassword(t, p, "another")
	until(t, resting, 20*time.Second, "a secondary finds what the primary monitor has found", func(v monitor.View) bool {
		return len(oldPasswords(v)) == 2 && v.Readiness.State != readiness.Ready
	})
}

func TestFootprint(t *testing.T) {
	t.Parallel()
	staysWithinBudget(t, preparedWith(t, 3, testdb.Options{MaxConnections: 300}), 1, 10)
}

func TestMySQLFootprint(t *testing.T) {
	t.Parallel()
	staysWithinBudget(t, preparedMySQL(t, 3), 1)
}
