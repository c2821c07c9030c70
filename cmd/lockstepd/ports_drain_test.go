package main

import (
	"database/sql"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

const insertRow = "INSERT INTO app.t VALUES (NULL, ?)"

func appPool(t *testing.T, address, params string) *sql.DB {
	db, err := sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/?%s", testdb.AppUser, testdb.AppPassword, address, params))
	require.NoError(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// openTransaction leaves a pool with one connection in a transaction and one that is idle.
func openTransaction(t *testing.T, db *sql.DB) *sql.Tx {
	tx, err := db.BeginTx(t.Context(), nil)
	require.NoError(t, err)
	_, err = tx.ExecContext(t.Context(), insertRow, 1)
	require.NoError(t, err)
	_, err = db.ExecContext(t.Context(), insertRow, 1)
	require.NoError(t, err)
	return tx
}

// insertWithClient starts the mariadb client.
func insertWithClient(t *testing.T, address string) <-chan error {
	host, port, _ := net.SplitHostPort(address)
	done := make(chan error, 1)
	go func() {
		out, err := exec.CommandContext(t.Context(), "mariadb", "--no-defaults", "-h"+host, "-P"+port, "-u"+testdb.AppUser,
			"-p"+testdb.AppPassword, "-e", "INSERT INTO app.t VALUES (NULL, 2)").CombinedOutput()
		if err != nil {
			err = fmt.Errorf("%w: %s", err, out)
		}
		done <- err
	}()
	return done
}

func needClient(t *testing.T) {
	if _, err := exec.LookPath("mariadb"); err != nil {
		testdb.Lacking(t, "mariadb", "mariadb-client")
	}
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	require.Eventually(t, ok, time.Minute, 2*time.Millisecond, what)
}

// ageConnections waits until a drain no longer spares the open connections as young.
func ageConnections() { time.Sleep(3 * time.Second) }

func TestPlannedWorkCausesNoError(t *testing.T) {
	t.Parallel()
	needClient(t)
	cert, key := testcert.Write(t, t.TempDir(), 1)
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Operate: true, ExtraArgs: []string{"--ssl-cert=" + cert, "--ssl-key=" + key}}})
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT AUTO_INCREMENT PRIMARY KEY, v INT)")
	keys := fmt.Sprintf("replication_user = %q\nreplication_password = %q", testdb.ReplUser, testdb.ReplPassword)
	first := startPorts(t, c, keys)
	leader := first.monitors()[0]
	eventually(t, "a primary monitor", func() bool { return leader.View().Monitor.Role == election.Primary })
	second := startPorts(t, c, keys)
	follower := second.monitors()[0]
	locks := routing.LocksConfig{User: testdb.MonitorUser, Password: testdb.MonitorPassword, TrustedUsers: []string{testdb.MonitorUser},
		Interval: leader.Timing().Interval, Timeout: leader.Timing().Timeout}
	for _, s := range c.Servers {
		locks.Servers = append(locks.Servers, routing.LockServer{Name: s.Name(), Address: s.Addr()})
	}
	source := routing.FromMonitor(follower)
	if !c.Primary().MySQL() {
		var err error
		source, err = routing.FromLocks(locks)
		require.NoError(t, err)
	}
	router, err := routing.Open(source, routing.Options{DSN: testdb.AppUser + ":" + testdb.AppPassword + "@/app"})
	require.NoError(t, err)
	defer router.Close()
	require.NoError(t, router.Ready(t.Context()))
	pools := []*sql.DB{appPool(t, first.write, ""), appPool(t, second.write, "tls=skip-verify"), router.Primary()}
	var open []*sql.Tx
	for _, db := range pools {
		eventually(t, "the primary is reached", func() bool { return db.PingContext(t.Context()) == nil })
		open = append(open, openTransaction(t, db))
	}
	eventually(t, "the connections of both daemons are counted", func() bool { return leader.View().Servers[0].Connections == 4 })
	ageConnections()

	// The transactions stand for work that has begun just before the hold, which waits presence.MaxDrain for them. Without Force,
	// the switchover would first wait switchover_timeout in vain, and the hold would then give them only monitor.DrainTime.
	_, err = leader.Command(t.Context(), monitor.Command{Action: monitor.ActSwitchover, Server: "s2", Force: true})
	require.NoError(t, err)
	eventually(t, "the idle connections are closed", func() bool { return follower.View().Servers[0].Connections <= 2 })
	held := []<-chan error{insertWithClient(t, first.write), insertWithClient(t, second.write)}
	for _, tx := range open {
		require.NoError(t, tx.Commit())
	}
	for _, db := range pools[:2] {
		var id int
		require.NoError(t, db.QueryRowContext(t.Context(), "SELECT @@server_id").Scan(&id))
	}
	for _, done := range held {
		require.NoError(t, <-done)
	}
	for _, db := range pools {
		_, err := db.ExecContext(t.Context(), insertRow, 3)
		require.NoError(t, err)
	}
	require.Equal(suite.Safety(t), "11", c.Servers[1].MustQuery(t, "SELECT COUNT(*) FROM app.t"))

	eventually(t, "the switchover has ended", func() bool { return leader.View().Operations.Running == nil })
	eventually(t, "the other daemon sees both replicas", func() bool {
		v := follower.View()
		return slices.Contains(v.Servers[0].State, "Replica") && slices.Contains(v.Servers[2].State, "Replica")
	})
	reader := appPool(t, second.read, "")
	var id int
	tx, err := reader.BeginTx(t.Context(), nil)
	require.NoError(t, err)
	require.NoError(t, tx.QueryRowContext(t.Context(), "SELECT @@server_id FROM app.t LIMIT 1").Scan(&id))
	ageConnections()
	_, err = leader.Command(t.Context(), monitor.Command{Action: monitor.ActDrain, Server: fmt.Sprint("s", id), Value: "on"})
	require.NoError(t, err)
	require.Contains(t, follower.View().Servers[id-1].State, "Drained", "the command waits for the other daemon")
	require.Never(t, func() bool { return leader.View().Servers[id-1].Drained() }, 1500*time.Millisecond, 10*time.Millisecond)
	require.NoError(t, tx.Commit())
	eventually(t, "the server is drained", func() bool { return leader.View().Servers[id-1].Drained() })
}

func TestRestartRefusesNobody(t *testing.T) {
	t.Parallel()
	needClient(t)
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{})
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT AUTO_INCREMENT PRIMARY KEY, v INT)")
	address := testdb.FreeAddr(t)
	d := binaries.Current(t).Start(t, fmt.Sprintf("[cluster.main]\nuser = %q\npassword = %q\nwrite_listen = %q\nhold_timeout = '1m'\n"+
		"[[cluster.main.server]]\nname = 's1'\naddress = %q\n", testdb.MonitorUser, testdb.MonitorPassword, address, c.Primary().Addr()))
	db := appPool(t, address, "")
	eventually(t, "the port works", func() bool { return db.PingContext(t.Context()) == nil })
	const clients = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER='" + testdb.AppUser + "'"
	for _, signal := range []os.Signal{syscall.SIGUSR2, syscall.SIGUSR2, syscall.SIGTERM} {
		tx := openTransaction(t, db)
		ageConnections()
		require.NoError(t, d.Process.Signal(signal))
		suite.Eventually(t, func(t testing.TB) bool {
			return c.Primary().MustQuery(t, clients) == "1"
		}, time.Minute, 2*time.Millisecond, "the idle connection is closed")
		client := insertWithClient(t, address)
		require.NoError(t, tx.Commit())
		if signal == syscall.SIGTERM {
			require.Error(suite.Safety(t), <-client)
		} else {
			require.NoError(t, <-client)
		}
	}
	require.Equal(suite.Safety(t), "8", c.Primary().MustQuery(t, "SELECT COUNT(*) FROM app.t"))
}
