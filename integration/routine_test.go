package integration

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// routine is a semi-sync cluster of three servers with two daemons, a client on each write port, and two empty servers.
type routine struct {
	*testdb.Cluster
	dir     string
	daemons []*binaries.Daemon
	// clients stop writing, and return their table, the number of acknowledged rows and the errors.
	clients []func() (string, int, error)
}

func newRoutine(t *testing.T) *routine {
	t.Helper()
	r := &routine{dir: t.TempDir()}
	var rebuild string
	if os.Getenv(testdb.VersionEnv) == testdb.MySQL {
		r.Cluster = cloneable(t, 5, testdb.SemiSyncArgs(testdb.MySQL)...)
	} else {
		r.Cluster = rebuiltUnprepared(t, 5, testdb.SemiSyncArgs()...)
		script, err := filepath.Abs("../deploy/rebuild/mariadb-backup.sh")
		require.NoError(t, err)
		rebuild = fmt.Sprintf("rebuild_command = [%q, %q]\n", script, newSite(t, r.Cluster).conf())
	}
	for _, s := range r.Servers[3:] {
		s.MustExec(t, "STOP REPLICA", "RESET REPLICA ALL")
		if s.MySQL() {
			s.MustExec(t, "SET GLOBAL super_read_only=0")
		}
		s.MustExec(t, "CREATE USER installer IDENTIFIED BY 'installer'", "GRANT ALL ON *.* TO installer WITH GRANT OPTION")
	}
	require.NoError(t, (&testdb.Cluster{Servers: r.Servers[:3]}).EnableSemiSync(t.Context()))
	r.setPasswords(t, testdb.MonitorPassword, testdb.ReplPassword)
	for i := range 2 {
		port, table := testdb.FreeAddr(t), fmt.Sprintf("app.writes%d", i)
		text := fmt.Sprintf(`[cluster.test]
monitor_name = "m%d"
user = %q
password_file = "%s/monitor"
replication_user = %q
replication_password_file = "%[3]s/replication"
rebuild_user = %[5]q
rebuild_password = %q
interval = "500ms"
timeout = "4s"
auto_failover = true
auto_rejoin = true
enforce_writable = true
keep_connections = [%q]
write_listen = %q
%s`, i+1, testdb.MonitorUser, r.dir, testdb.ReplUser, backupUser, backupPassword, testdb.RootUser, port, rebuild)
		for _, s := range r.Servers[:3] {
			text += fmt.Sprintf("[[cluster.test.server]]\nname = %q\naddress = %q\n", s.Name(), s.Addr())
		}
		r.Primary().MustExec(t, testdb.WriterTable(table))
		r.daemons = append(r.daemons, binaries.Current(t).Start(t, text))
		require.Eventually(t, func() bool { _, err := r.daemons[i].Get(t.Context(), "/metrics"); return err == nil }, time.Minute, 50*time.Millisecond)
		r.awaitReady(t)
		r.clients = append(r.clients, pooledClient(t, port, table))
	}
	return r
}

func (r *routine) setPasswords(t *testing.T, monitor, replication string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(r.dir, "monitor"), []byte(monitor), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(r.dir, "replication"), []byte(replication), 0o600))
}

func (r *routine) urls() string {
	var urls []string
	for _, d := range r.daemons {
		urls = append(urls, d.URL)
	}
	return strings.Join(urls, ",")
}

func (r *routine) ctl(t *testing.T, args ...string) string {
	t.Helper()
	result := binaries.Run(t, binaries.Current(t).Ctl(), append(args, "--server", r.urls(), "--config", r.daemons[0].Config)...)
	t.Logf("%s\n%s%s", args, result.Stderr, result.Stdout)
	require.Zero(t, result.Code)
	return result.Stdout
}

func (r *routine) awaitReady(t *testing.T) {
	t.Helper()
	r.ctl(t, "wait", "ready", "--wait-timeout=2m")
}

func (r *routine) primary(t *testing.T) *testdb.Server {
	t.Helper()
	out := r.ctl(t, "primary")
	return r.Servers[slices.IndexFunc(r.Servers, func(s *testdb.Server) bool { return strings.Contains(out, s.Addr()) })]
}

// restartAll runs lockstepctl rolling with a program that has the test restart each server.
func (r *routine) restartAll(t *testing.T) (restarted int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), binaries.Current(t).Ctl(), "rolling", "--yes", "--wait-timeout=2m", "--server", r.urls(), "--",
		"sh", "-c", `: >"$0/$LOCKSTEP_SERVER"; while [ -e "$0/$LOCKSTEP_SERVER" ]; do sleep 0.1; done`, r.dir)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+r.dir)
	ended := make(chan error, 1)
	go func() {
		out, err := cmd.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("%w: %s", err, out)
		}
		ended <- err
	}()
	for {
		select {
		case err := <-ended:
			require.NoError(t, err)
			return restarted
		case <-time.After(100 * time.Millisecond):
		}
		for _, s := range r.Servers {
			asked := filepath.Join(r.dir, s.Name())
			if _, err := os.Stat(asked); err == nil {
				require.NoError(t, s.Stop(t.Context()))
				require.NoError(t, s.Restart(t.Context(), "--read-only"))
				require.NoError(t, os.Remove(asked))
				restarted++
			}
		}
	}
}

// TestMonthlyJobs grows a cluster to five servers, restarts them, changes both passwords and shrinks it to three.
// Only the password files are edited.
func TestMonthlyJobs(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	r := newRoutine(t)
	for _, s := range r.Servers[3:] {
		t.Run("add "+s.Name(), func(t *testing.T) {
			if s.MySQL() {
				supervised(t, s) // a clone ends with a restart
			}
			r.ctl(t, "server", "add", s.Name(), "--address", s.Addr(), "-u", "installer", "--password=installer", "--no-defaults", "--wait-timeout=3m")
		})
		require.False(t, t.Failed())
	}
	r.awaitReady(t)
	require.Equal(t, 5, r.restartAll(t))

	primary := r.primary(t)
	primary.MustExec(t, "ALTER USER "+testdb.MonitorUser+" IDENTIFIED BY 'new-monitor'", "ALTER USER "+testdb.ReplUser+" IDENTIFIED BY 'new-replication'")
	position, err := primary.GTID(t.Context())
	require.NoError(t, err)
	for _, s := range r.Servers {
		if s != primary {
			require.NoError(t, s.WaitGTID(t.Context(), position))
		}
	}
	r.setPasswords(t, "new-monitor", "new-replication")
	for _, d := range r.daemons {
		require.NoError(t, d.Reload())
	}
	suite.Eventually(t, func(t testing.TB) bool {
		return strings.Count(binaries.Run(t, binaries.Current(t).Ctl(), "history", "--server", r.urls()).Stdout, "rejoin") >= 4
	}, 2*time.Minute, time.Second, "each replica gets the new password")
	r.awaitReady(t)

	kept := slices.Clone(r.Servers)
	for _, s := range r.Servers[:3] {
		if s != primary && len(kept) > 3 {
			r.ctl(t, "server", "remove", s.Name())
			kept = slices.DeleteFunc(kept, func(o *testdb.Server) bool { return o == s })
		}
	}
	r.awaitReady(t)
	require.Contains(t, r.ctl(t, "status"), "3 of 3 servers run")
	for _, stop := range r.clients {
		table, acknowledged, err := stop()
		require.NoError(t, err, "client errors")
		require.Positive(t, acknowledged)
		for _, s := range kept {
			require.Eventually(suite.Safety(t), func() bool {
				rows, err := s.QueryString(t.Context(), "SELECT COUNT(*) FROM "+table)
				return err == nil && rows == strconv.Itoa(acknowledged)
			}, time.Minute, 100*time.Millisecond, "rows on %s", s.Name())
		}
	}
}

// pooledClient writes through a connection pool, as an application does: a switchover closes idle connections.
func pooledClient(t *testing.T, address, table string) (stop func() (string, int, error)) {
	t.Helper()
	db, err := sql.Open("mysql", testdb.AppUser+":"+testdb.AppPassword+"@tcp("+address+")/")
	require.NoError(t, err)
	writing, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	var acknowledged int
	var failures error
	wg.Go(func() {
		for id := 1; writing.Err() == nil; id++ {
			if _, err := db.ExecContext(t.Context(), fmt.Sprintf("INSERT INTO %s (id) VALUES (%d)", table, id)); err != nil {
				failures = errors.Join(failures, fmt.Errorf("%s: %w", time.Now().Format(time.TimeOnly), err))
			} else {
				acknowledged++
			}
			time.Sleep(50 * time.Millisecond)
		}
	})
	t.Cleanup(func() { wg.Wait(); _ = db.Close() })
	return func() (string, int, error) {
		cancel()
		wg.Wait()
		return table, acknowledged, failures
	}
}
