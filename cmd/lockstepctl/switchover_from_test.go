package main

import (
	"database/sql"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestSwitchoverFromBadInput(t *testing.T) {
	s := newStub(t, http.StatusAccepted, started())
	for args, want := range map[string]string{
		"--from=":                 "--from is empty",
		"--from s1 --force --yes": "--from takes no --force",
		"--from s9":               `the cluster shop has no server "s9"`,
	} {
		r := s.ctl(t, "switchover "+args)
		require.Equal(t, exitUsage, r.code, args)
		require.Contains(t, r.stderr, want)
	}
	require.Empty(t, s.sent())
}

func TestSwitchoverFromFindsTheServersCluster(t *testing.T) {
	other := depot(t)
	other.Servers = nil
	r := ctl(t, "switchover", "--from", "s2", "--server", daemon(t, other, shop(t)))
	require.Equal(t, exitOK, r.code)
	require.Equal(t, "s2 is not the primary; nothing was changed\n", r.stdout)
	require.Contains(t, r.stderr, "the restart could not be announced", "this daemon takes no commands")
}

func TestSwitchoverFromAnnouncesTheRestartOfAReplica(t *testing.T) {
	s := newStub(t, http.StatusOK, monitor.Reply{})
	require.Equal(t, result{exitOK, "s2 is not the primary; nothing was changed\n", ""}, s.ctl(t, "switchover --from s2"))
	require.Equal(t, exitOK, s.ctl(t, "switchover --from s2 --dry-run").code)
	require.Equal(t, []monitor.Command{
		{Action: monitor.ActAnnounceRestart, Server: "s2"}, {Action: monitor.ActSwitchover, From: "s2", DryRun: true},
	}, s.sent())
}

func TestSwitchoverFromReleasesThePrimaryOfAPair(t *testing.T) {
	pair := func(looks ...*operation.Record) *stub {
		s := newStub(t, http.StatusOK, nil, looks...)
		s.view.Operations.Partner = "s2"
		s.view.Servers[0].SemiSync = &monitor.SemiSyncView{Primary: true}
		s.reply = func(c monitor.Command) (int, any) {
			switch {
			case len(s.commands) > 1:
				return http.StatusOK, monitor.Reply{Text: c.From + " is not the primary"}
			case c.From == "s1":
				return http.StatusAccepted, started()
			}
			return http.StatusConflict, api.Problem{Error: "a rejoin is running", Code: "busy"}
		}
		return s
	}
	s := pair()
	require.Equal(t, result{exitOK, "s2 is not the primary\n", "waiting: a rejoin is running\n"}, s.ctl(t, "switchover --from s2"))
	require.Equal(t, []monitor.Command{{Action: monitor.ActSwitchover, From: "s2"}, {Action: monitor.ActSwitchover, From: "s2"}}, s.sent())

	s = pair(moved(3, operation.Done))
	require.Equal(t, exitOK, s.ctl(t, "switchover s2 --from s1").code)
	require.Equal(t, []monitor.Command{
		{Action: monitor.ActSwitchover, Server: "s2", From: "s1"}, {Action: monitor.ActSwitchover, From: "s1"},
	}, s.sent())
}

func TestCommandsShowThatWritesWillStop(t *testing.T) {
	const shown = "lockstepctl: warning: writes will stop\n"
	for _, args := range []string{"switchover --from s2", "switchover --from s2 --dry-run", "maintenance set s2"} {
		r := newStub(t, http.StatusOK, monitor.Reply{Text: "done", Warning: "writes will stop"}).ctl(t, args)
		require.Equal(t, exitOK, r.code, args)
		require.Equal(t, shown, r.stderr, args)
	}
	reply := started()
	reply.Warning = "writes will stop"
	s := newStub(t, http.StatusAccepted, reply, moved(3, operation.Undone), moved(3, operation.Done))
	r := s.ctl(t, "switchover --from s1")
	require.Equal(t, exitOK, r.code)
	require.Equal(t, 1, strings.Count(r.stderr, shown), r.stderr)
	require.Len(t, s.sent(), 2, "the warning costs no request")
}

func TestSwitchoverFromDryRunOnAReplicaChecksTheToken(t *testing.T) {
	s := newStub(t, http.StatusForbidden, api.Problem{Error: "this token may only read", Code: "forbidden"})
	require.Equal(t, exitOK, s.ctl(t, "switchover --from s2").code)
	r := s.ctl(t, "switchover --from s2 --dry-run")
	require.Equal(t, exitError, r.code)
	require.Contains(t, r.stderr, "may only read")
}

func TestSwitchoverFromPrintsOneDocument(t *testing.T) {
	s := newStub(t, http.StatusAccepted, started(), moved(3, operation.Undone), moved(3, operation.Done))
	r := s.ctl(t, "switchover --from s1 -o json")
	require.Equal(t, exitOK, r.code, r.stderr)
	require.Len(t, s.sent(), 2)
	var record operation.Record
	require.NoError(t, json.Unmarshal([]byte(r.stdout), &record))
	require.Equal(t, operation.Done, record.Outcome)
}

func TestSwitchoverFromEndsABackup(t *testing.T) {
	suite.Extended(t)
	for name, tc := range map[string]struct {
		version string
		locks   []string
	}{
		"MariaDB": {"", []string{"BACKUP STAGE START", "FLUSH TABLES WITH READ LOCK"}},
		"MySQL":   {testdb.MySQL, []string{"LOCK INSTANCE FOR BACKUP", "FLUSH TABLES WITH READ LOCK"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newRolled(t, tc.version, "--performance-schema=ON")
			command := func(args ...string) result { return ctl(t, append(args, "--server", c.url)...) }
			privileges := map[bool]string{false: "RELOAD", true: "RELOAD, BACKUP_ADMIN"}[c.Primary().MySQL()]
			c.Primary().MustExec(t, "CREATE USER backup IDENTIFIED BY 'Backup-pw'", "GRANT "+privileges+" ON *.* TO backup")
			for i, lock := range tc.locks {
				from, to := c.Servers[i], c.Servers[1-i]
				require.Equal(t, exitOK, command("wait", "healthy").code)
				backup := sessionAs(t, from, "backup", "Backup-pw")
				_, err := backup.ExecContext(t.Context(), lock)
				require.NoError(t, err)
				require.Equal(t, exitRefused, command("switchover", to.Name()).code, lock)

				require.Equal(t, result{exitOK, "s3 is not the primary; nothing was changed\n", ""}, command("switchover", "--from", "s3"))
				require.Contains(t, command("switchover", "--from", from.Name(), "--dry-run").stdout, "kill backups")
				require.NoError(t, backup.PingContext(t.Context()))

				var script sync.WaitGroup
				if i == 0 { // the holder of the other lock stays idle
					script.Go(func() { _, _ = backup.ExecContext(t.Context(), "DO SLEEP(60)") })
				}
				r := command("switchover", to.Name(), "--from", from.Name())
				script.Wait()
				require.Equal(t, exitOK, r.code, r.stdout+r.stderr)
				require.NotContains(t, r.stdout, "overridden")
				require.Error(t, backup.PingContext(t.Context()), lock)
				c.commitsWithout(t, from)
				c.restartWithDropIn(t, from)
				require.Equal(t, exitOK, command("wait", "replica", from.Name()).code)
			}
			c.restartWithDropIn(t, c.Servers[2])
			require.Equal(t, exitOK, command("wait", "healthy").code)
			c.requireWhole(t, "s1")
		})
	}
}

func TestSwitchoverFromEndsABatchJob(t *testing.T) {
	suite.Extended(t)
	for name, version := range map[string]string{"MariaDB": "", "MySQL": testdb.MySQL} {
		t.Run(name, func(t *testing.T) {
			c := newRolled(t, version)
			command := func(args ...string) result { return ctl(t, append(args, "--server", c.url)...) }
			c.Primary().MustExec(t, "CREATE USER job IDENTIFIED BY 'Job-pw'", "CREATE DATABASE night", "GRANT ALL ON night.* TO job",
				"CREATE TABLE night.t (id INT PRIMARY KEY, v INT)", "INSERT INTO night.t VALUES (1,0),(2,0)",
				"CREATE TABLE night.m (v INT) ENGINE=MyISAM")
			require.Equal(t, exitOK, command("wait", "healthy").code)
			job, holder := sessionAs(t, c.Primary(), "job", "Job-pw"), sessionAs(t, c.Primary(), "job", "Job-pw")
			_, err := holder.ExecContext(t.Context(), "LOCK TABLES night.m WRITE")
			require.NoError(t, err)
			ended := make(chan error, 1)
			go func() {
				_, err := job.ExecContext(t.Context(), "UPDATE night.t SET v=1+SLEEP(600)")
				ended <- err
			}()
			require.Equal(t, exitOK, command("switchover", "--from", "s1", "--dry-run").code)
			require.Contains(t, command("switchover", "--from", "s1", "--wait-timeout", "40s").stdout, "night.m is in use")
			require.Empty(t, ended)

			_, err = holder.ExecContext(t.Context(), "UNLOCK TABLES")
			require.NoError(t, err)
			r := command("switchover", "s2", "--from", "s1")
			require.Equal(t, exitOK, r.code, r.stdout+r.stderr)
			require.Error(t, <-ended)
			require.Equal(t, exitOK, command("wait", "healthy").code)
			c.requireWhole(t, "s2")
		})
	}
}

// sessionAs opens one connection, which is not replaced if it is killed.
func sessionAs(t *testing.T, s *testdb.Server, user, password string) *sql.Conn {
	t.Helper()
	db, err := sql.Open("mysql", user+":"+password+"@tcp("+s.Addr()+")/")
	require.NoError(t, err)
	conn, err := db.Conn(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _, _ = conn.Close(), db.Close() })
	return conn
}
