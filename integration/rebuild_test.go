package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// backupUser is the account with which data is read.
const (
	backupUser     = "backup"
	backupPassword = `back"up\'s secret`
)

// rebuilt starts a prepared cluster that mariadb-backup can copy.
func rebuilt(t *testing.T, n int, args ...string) *testdb.Cluster {
	t.Helper()
	return forBackup(t, args, func(o testdb.Options) *testdb.Cluster { return preparedWith(t, n, o) })
}

// rebuiltUnprepared is rebuilt for servers that are set up by hand. Their monitor needs operating.
//
// Unprepared: the tests need another replication mode than prepare sets up, or servers outside the cluster.
func rebuiltUnprepared(t *testing.T, n int, args ...string) *testdb.Cluster {
	t.Helper()
	return forBackup(t, args, func(o testdb.Options) *testdb.Cluster {
		o.Operate = true
		return testdb.NewCluster(t, n, testdb.ClusterOptions{Server: o})
	})
}

// forBackup starts servers with the backup account, and skips the test if mariadb-backup cannot copy them.
func forBackup(t *testing.T, args []string, startCluster func(testdb.Options) *testdb.Cluster) *testdb.Cluster {
	t.Helper()
	suite.Extended(t)
	version, err := exec.CommandContext(t.Context(), backupProgram(t), "--version").CombinedOutput()
	if err != nil {
		require.Empty(t, os.Getenv("CI"), err)
		t.Skip("SKIPPED: there is no mariadb-backup: make programs")
	}
	c := startCluster(testdb.Options{ExtraArgs: args,
		Accounts: []testdb.Account{{User: backupUser, Password: backupPassword, Grants: []string{"RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR ON *.*"}}}})
	switch s := c.Primary(); {
	case s.MySQL():
		t.Skip("mariadb-backup is for MariaDB")
	case s.Backend() != testdb.BackendProcess:
		t.Skip("the data directory of a container cannot be reached")
	default:
		series := strings.Join(strings.SplitN(s.MustQuery(t, "SELECT VERSION()"), ".", 3)[:2], ".")
		if !strings.Contains(string(version), " "+series+".") {
			t.Skipf("the servers are %s, and mariadb-backup is not: %s", series, version)
		}
	}
	return c
}

// backupProgram is the mariadb-backup of the version that is tested.
func backupProgram(t *testing.T) string {
	t.Helper()
	version := os.Getenv(testdb.VersionEnv)
	if version == "" || version == testdb.MySQL {
		return "mariadb-backup"
	}
	dir, err := testdb.Installed(version)
	require.NoError(t, err)
	return filepath.Join(dir, "base", "bin", "mariadb-backup")
}

// site is where the script that copies finds the servers, which are all here: a file
// that it reads, and somebody who stops and starts servers when it asks for that.
type site struct {
	dir string

	mu      sync.Mutex
	actions []string
}

func newSite(t *testing.T, c *testdb.Cluster) *site {
	t.Helper()
	x := &site{dir: t.TempDir()}
	var conf strings.Builder
	fmt.Fprintf(&conf, "exec 8>'%s'; flock -s 8\n", x.scriptLock())
	if dir := filepath.Dir(backupProgram(t)); dir != "." {
		fmt.Fprintf(&conf, "PATH=%[1]s:%[1]s/../sbin:$PATH\n", dir)
	}
	fmt.Fprintf(&conf, "remote() { sh -c \"$2\"; }\nowner=$(id -un):$(id -gn)\n")
	fmt.Fprintf(&conf, "ask() { printf ': >%%s; while [ -e %%s ]; do sleep 0.02; done' \"%[1]s/$1\" \"%[1]s/$1\"; }\n", x.dir)
	conf.WriteString("stop_server=$(ask stop.$LOCKSTEP_TARGET) start_server=$(ask start.$LOCKSTEP_TARGET)\n")
	for i, s := range c.Servers {
		data := filepath.Join(filepath.Dir(s.Log()), "data")
		fmt.Fprintf(&conf, "[ $LOCKSTEP_TARGET != %s ] || datadir='%s'\n", serverName(i), data)
		fmt.Fprintf(&conf, "[ $LOCKSTEP_DONOR != %s ] || { donor_datadir='%s'; backup_options='--socket=%s'; }\n", serverName(i), data, s.Socket())
	}
	fmt.Fprintf(&conf, "[ ! -e %[1]s/more.conf ] || . %[1]s/more.conf\n", x.dir)
	require.NoError(t, os.WriteFile(x.conf(), []byte(conf.String()), 0o600))
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			for i, s := range c.Servers {
				x.serve(ctx, serverName(i), s)
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
	t.Cleanup(func() {
		defer wg.Wait()
		defer cancel()
		// A cancelled script still cleans up beside the data directory, which is about to be removed.
		x.awaitScript(ctx, t)
	})
	return x
}

// scriptLock is the file that a running script has locked.
func (x *site) scriptLock() string { return filepath.Join(x.dir, "running") }

func (x *site) awaitScript(ctx context.Context, t *testing.T) {
	t.Helper()
	require.NoError(t, exec.CommandContext(ctx, "flock", "-w", "60", x.scriptLock(), "true").Run(), "the script has not ended")
}

func (x *site) conf() string { return filepath.Join(x.dir, "rebuild.conf") }

// more adds to what the script reads.
func (x *site) more(t *testing.T, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(x.dir, "more.conf"), []byte(text), 0o600))
}

func (x *site) serve(ctx context.Context, name string, s *testdb.Server) {
	for action, f := range map[string]func() error{"stop." + name: func() error { return s.Stop(ctx) }, "start." + name: func() error { return s.Restart(ctx) }} {
		path := filepath.Join(x.dir, action)
		if _, err := os.Stat(path); err != nil {
			continue
		}
		err := f()
		x.mu.Lock()
		x.actions = append(x.actions, action)
		x.mu.Unlock()
		if err := errors.Join(err, os.Remove(path)); err != nil && ctx.Err() == nil {
			panic(err) // the test would hang
		}
	}
}

// done are the servers that were stopped and started so far.
func (x *site) done() []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clone(x.actions)
}

// rebuilding lets a monitor rebuild servers with the script.
func (x *site) rebuilding(c *monitor.Config) {
	slower(c) // a backup keeps the disk busy
	script, err := filepath.Abs("../deploy/rebuild/mariadb-backup.sh")
	if err != nil {
		panic(err)
	}
	c.Policy.RebuildCommand = []string{script, x.conf()}
	c.Policy.KeepConnections = []string{testdb.RootUser} // those of the test
	c.Policy.RebuildUser, c.Policy.RebuildPassword = backupUser, backupPassword
}

// doneWhole waits for the end of a rebuild that succeeds: every server replicates from s1
// and has what the writer was acknowledged.
func doneWhole(t *testing.T, m running, id string, c *testdb.Cluster, w *testdb.Writer) {
	t.Helper()
	require.Equal(t, operation.Done, ended(t, m, id, 60*time.Second).Outcome, "%+v", m.Operations())
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	w.Stop()
	oneTopology(t, m, c, "s1")
	nothingLost(t, w, c.Servers...)
}

// TestRebuildErrant rebuilds a replica with a transaction of its own, which a rejoin
// refuses, while writes go on: it replicates again, and nothing is lost.
func TestRebuildErrant(t *testing.T) {
	t.Parallel() // most of it is waiting
	c := rebuilt(t, 3)
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding))
	// s2 has been the primary: a copy has its transactions, and its binary log has not.
	moveTo(t, m, "s2")
	c.Servers[1].MustExec(t, "CREATE TABLE app.once (id INT PRIMARY KEY)")
	moveTo(t, m, "s1")
	c.Primary().MustExec(t, "INSERT INTO app.once VALUES (1)")
	second := start(t, configOf(c, x.rebuilding, named("second")))
	until(t, second, 5*time.Second, "follows", offers("s1"))
	w := writing(t, c, m)
	s3 := c.Servers[2]
	accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "on"}) // it is not joined before all is done
	s3.MustExec(t, "STOP SLAVE")
	errantOn(t, s3)
	s3.MustExec(t, "RESET SLAVE ALL")
	accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "off"})
	until(suite.Safety(t), m, 10*time.Second, "a rejoin is refused", hasFault("not_joined", "s3"))
	refusedAs(t, m, monitor.Command{Action: monitor.ActRejoin, Server: "s3"}, "errant")

	refusal := refusedAs(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"}, "only_there", "they are deleted")
	require.True(t, refusal.Force)
	plan := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", Force: true, DryRun: true})
	require.Equal(t, "s2", plan.Plan.From)
	require.Contains(t, plan.Text, "is under extra load while its")
	require.NotContains(t, plan.Text, "secret")
	t.Log(plan.Text)
	require.Empty(t, x.done())

	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", Force: true})
	seen := map[string]bool{}
	for rec, _ := m.Operation(reply.ID); rec.EndedAt == nil; rec, _ = m.Operation(reply.ID) {
		for _, v := range []monitor.View{m.View(), second.View()} {
			if v.Operations.Next == "s3" {
				// It has whole data from when it replicates on, which is before the operation ends.
				require.Contains(suite.Safety(t), serverOf(t, v, "s3").State, "Replica", "a server that is rebuilt would be promoted")
				require.NotContains(suite.Safety(t), serverOf(t, v, "s3").State, "Rebuilding")
			}
		}
		v := m.View()
		for _, b := range v.Operations.Rebuilding {
			seen[b.Doing] = true
			if b.Phase != "" {
				require.NotContains(suite.Safety(t), serverOf(t, v, "s3").State, "Replica")
			}
		}
		time.Sleep(5 * time.Millisecond)
	}
	rec := ended(t, m, reply.ID, time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	t.Logf("rebuilt in %v: %v", rec.EndedAt.Sub(rec.StartedAt), seen)
	for _, phase := range []string{"copy", "prepare"} {
		require.True(t, seen[phase], "%s was not seen: %v", phase, seen)
	}
	require.Equal(t, []string{"stop.s3", "start.s3"}, x.done())
	until(t, m, 5*time.Second, "s3 replicates, and is not left out any more", func(v monitor.View) bool {
		return replicates("s3", "s1")(v) && len(v.Operations.Rebuilding) == 0 && slices.Contains(serverOf(t, v, "s3").State, "Replica")
	})
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	report := w.Stop()
	inSync(t, c, "s1")
	nothingLost(t, w, c.Servers...)
	require.Equal(suite.Safety(t), "1", s3.MustQuery(t, "SELECT @@read_only"))
	require.Equal(suite.Safety(t), "0",
		s3.MustQuery(t, "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA='app' AND TABLE_NAME='errant'"))
	require.Empty(t, report.Outages, "writes were held up")
	// It is a replica like any other: it can become the primary.
	moveTo(t, m, "s3")
	s3.MustExec(t, "INSERT INTO app.once VALUES (2)")
	oneTopology(t, m, c, "s3")
	until(t, m, 10*time.Second, "s2 is a candidate: what it wrote long ago is in the history of s3", func(v monitor.View) bool {
		return v.Operations.Next != "" && v.Operations.Rejected["s2"] == ""
	})
}

// held makes the script stand still at a point of its way, until the file is removed
// that is returned: at copy before the data is read, at start before the server is.
func (x *site) held(t *testing.T, point string) (file string) {
	t.Helper()
	file = filepath.Join(x.dir, "hold")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	hold := fmt.Sprintf("touch %[1]s.there; while [ -e %[1]s ]; do sleep 0.02; done; ", file)
	// remote is called with a script that has to do with what the server is in.
	word := map[string]string{"copy": "--backup", "start": "start.s3"}[point]
	x.more(t, fmt.Sprintf("remote() { case $2 in *%s*) %s ;; esac; sh -c \"$2\"; }\n", word, hold))
	return file
}

// there waits until the script stands still.
func there(t *testing.T, file string) {
	t.Helper()
	require.Eventually(t, func() bool { _, err := os.Stat(file + ".there"); return err == nil }, time.Minute, 5*time.Millisecond)
}

// leftOut checks that a server is not used by a monitor.
func leftOut(t *testing.T, v monitor.View, name string) {
	t.Helper()
	require.NotEqual(suite.Safety(t), name, v.Operations.Next)
	require.False(suite.Safety(t), offers(name)(v))
	require.NotContains(suite.Safety(t), serverOf(t, v, name).State, "Replica")
}

// TestRebuildDonorDies kills the donor while it is copied: the target is as it was, and
// the next attempt copies another server.
func TestRebuildDonorDies(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding, noRejoin))
	w := writing(t, c, m)
	s3 := c.Servers[2]
	errantOn(t, s3)
	hold := x.held(t, "copy")
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", Force: true})
	there(t, hold)
	leftOut(t, until(t, m, 5*time.Second, "the rebuild is shown", func(v monitor.View) bool {
		return len(v.Operations.Rebuilding) > 0 && v.Operations.Rebuilding[0].Phase != ""
	}), "s3")
	require.NoError(t, c.Servers[1].Kill())
	require.NoError(t, os.Remove(hold))
	rec := ended(t, m, reply.ID, 30*time.Second)
	require.Equal(t, operation.Failed, rec.Outcome, "%+v", rec)
	require.Contains(t, rec.Detail, "the data of s3 is unchanged")
	require.Empty(t, x.done(), "the target was stopped")
	until(t, m, 5*time.Second, "s3 is as before", func(v monitor.View) bool { return len(v.Operations.Rebuilding) == 0 })
	require.Equal(suite.Safety(t), "1", s3.MustQuery(t, "SELECT COUNT(*) FROM app.errant"))
	_, err := os.Stat(filepath.Join(filepath.Dir(s3.Log()), "data.lockstep", "data"))
	require.ErrorIs(t, err, os.ErrNotExist, "the copy is left behind")

	// Without s2 the vote of s3 is needed.
	until(t, m, 10*time.Second, "s2 is down", func(v monitor.View) bool { return slices.Contains(serverOf(t, v, "s2").State, "Down") })
	refusedAs(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", Force: true}, "vote_needed")
	require.NoError(t, c.Servers[1].Restart(t.Context()))
	until(t, m, 10*time.Second, "s2 is back", replicates("s2", "s1"))
	until(t, m, 10*time.Second, "its lock too", func(v monitor.View) bool { return v.Monitor.Majority.Held == 3 })
	reply = accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: "s1", Force: true})
	doneWhole(t, m, reply.ID, c, w)
}

// TestRebuildCommandFails has the command fail when the old data is gone: the server is
// left out until it is rebuilt again.
func TestRebuildCommandFails(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding))
	second := start(t, configOf(c, x.rebuilding, named("second")))
	until(t, second, 5*time.Second, "follows", offers("s1"))
	w := writing(t, c, m)
	x.more(t, "start_server='echo the disk is on fire >&2; exit 7'\n")
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
	rec := ended(t, m, reply.ID, 60*time.Second)
	require.Equal(t, operation.Failed, rec.Outcome)
	for _, part := range []string{"exit status 7", "the disk is on fire", "may have incomplete data"} {
		require.Contains(t, rec.Detail, part)
	}
	require.NotContains(t, rec.Detail, "secret")
	until(t, m, 5*time.Second, "the fault is stated", hasFault("rebuild_unfinished", "s3"))
	refusedAs(t, m, monitor.Command{Action: monitor.ActRejoin, Server: "s3"}, "rebuilding")

	// Somebody starts it all the same: nobody uses it, or lets it replicate.
	require.NoError(t, c.Servers[2].Restart(t.Context()))
	for range 100 {
		leftOut(t, m.View(), "s3")
		leftOut(t, second.View(), "s3")
		time.Sleep(20 * time.Millisecond)
	}
	require.True(suite.Safety(t), alone(t, c.Servers[2]))
	until(t, m, 5*time.Second, "the fault stays", hasFault("rebuild_unfinished", "s3"))
	require.Equal(suite.Safety(t), "1", c.Servers[2].MustQuery(t, "SELECT @@read_only"))
	refusedAs(t, m, monitor.Command{Action: monitor.ActSwitchover, Server: "s3", Force: true}, "rebuilding")

	x.more(t, "")
	reply = accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
	doneWhole(t, m, reply.ID, c, w)
}

// TestRebuildMonitorStops stops the monitor in the midst, before and after the old data
// is gone, and lets another one go on.
func TestRebuildMonitorStops(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding))
	hold := x.held(t, "copy")
	accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
	there(t, hold)
	m.stop()
	require.NoError(t, os.Remove(hold))
	require.Equal(t, operation.Abandoned, lastOf(t, m, operation.Rebuild).Outcome)
	m = leader(t, configOf(c, x.rebuilding, named("next")))
	until(t, m, 5*time.Second, "nothing was deleted: it is a replica", func(v monitor.View) bool {
		return replicates("s3", "s1")(v) && len(v.Operations.Rebuilding) == 0
	})
	require.Empty(t, x.done())

	hold = x.held(t, "start")
	require.NoError(t, os.Remove(hold+".there"))
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
	there(t, hold)
	require.NotEmpty(t, reply.ID)
	m.stop()
	require.NoError(t, os.Remove(hold))
	x.more(t, "")
	// Its data is whole by chance, and nobody knows it.
	require.NoError(t, c.Servers[2].Restart(t.Context()))
	m = leader(t, configOf(c, x.rebuilding, named("third")))
	v := until(t, m, 5*time.Second, "the fault is stated", hasFault("rebuild_unfinished", "s3"))
	leftOut(t, v, "s3")
	require.True(suite.Safety(t), alone(t, c.Servers[2]))
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	reply = accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
	require.Equal(t, operation.Done, ended(t, m, reply.ID, 60*time.Second).Outcome, "%+v", m.Operations())
	oneTopology(t, m, c, "s1")
}

// TestRebuildAndFailover kills the primary while a replica is copied onto another: the
// copy goes on, and the rebuilt server follows the new primary.
func TestRebuildAndFailover(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 4)
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding, policy(trusted)))
	hold := x.held(t, "copy")
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: "s4"})
	there(t, hold)
	require.NoError(t, c.Primary().Kill())
	v := until(t, m, 10*time.Second, "another primary", otherThan("s1"))
	next := v.Primary.Name
	require.NotEqual(suite.Safety(t), "s3", next)
	until(t, m, 5*time.Second, "the operation ends", func(v monitor.View) bool { return v.Operations.Running == nil })
	require.NoError(t, c.Primary().Restart(t.Context()))
	until(t, m, 10*time.Second, "the old primary is joined", replicates("s1", next))
	require.NoError(t, os.Remove(hold))
	rec := ended(t, m, reply.ID, 60*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	oneTopology(t, m, c, next)
}

// TestRebuildOfTheOnlyReplica: the primary waits for an acknowledgement that nobody can
// give, and a copy of it would wait for that too, until a person turns semi-sync off.
//
// Unprepared: a pair whose semi-sync was set up by hand.
func TestRebuildOfTheOnlyReplica(t *testing.T) {
	t.Parallel() // most of it is waiting
	c := rebuiltUnprepared(t, 2, testdb.SemiSyncArgs()...)
	require.NoError(t, c.EnableSemiSync(t.Context()))
	x := newSite(t, c)
	waiting := func(c *monitor.Config) { c.Policy.NoAcknowledger = operation.NoAcknowledgerWait }
	m := leader(t, configOf(c, operating, x.rebuilding, quorum(election.MajorityOfRunning), waiting))
	s1, s2 := c.Servers[0], c.Servers[1]
	accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s2", Value: "on"}) // it is not joined before all is done
	s2.MustExec(t, "STOP SLAVE", "RESET SLAVE ALL")
	errantOn(t, s2)
	accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s2", Value: "off"})
	written := make(chan error, 1)
	go func() { written <- s1.Exec(t.Context(), "CREATE TABLE app.waits (id INT PRIMARY KEY)") }()
	until(suite.Safety(t), m, 10*time.Second, "a rejoin is refused", hasFault("not_joined", "s2"))
	refusal := refusedAs(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s2", Force: true}, "unacknowledged", "would block the copy")
	require.Empty(suite.Safety(t), written)
	remedy, _, _ := strings.Cut(refusal.Remedy, " on s1")
	s1.MustExec(t, remedy)
	require.NoError(t, <-written)
	until(t, m, 5*time.Second, "sees that", func(v monitor.View) bool {
		_, err := m.Command(t.Context(), monitor.Command{Action: monitor.ActRebuild, Server: "s2", Force: true, DryRun: true})
		return err == nil
	})
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s2", Force: true})
	require.Equal(t, operation.Done, ended(t, m, reply.ID, 60*time.Second).Outcome, "%+v", m.Operations())
	oneTopology(t, m, c, "s1")
}

// TestRebuildEmptyDisk rebuilds a server of which nothing is left.
func TestRebuildEmptyDisk(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	x.more(t, "stop_server=: in_place=yes\n")
	m := leader(t, configOf(c, x.rebuilding))
	s3 := c.Servers[2]
	require.NoError(t, s3.Kill())
	data := filepath.Join(filepath.Dir(s3.Log()), "data")
	require.NoError(t, os.RemoveAll(data))
	require.NoError(t, os.Mkdir(data, 0o700))
	m.stop()
	m = leader(t, configOf(c, x.rebuilding)) // one that has never seen what was there
	refusedAs(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"}, "data_unknown")
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", Force: true})
	require.Equal(t, operation.Done, ended(t, m, reply.ID, 60*time.Second).Outcome, "%+v", m.Operations())
	oneTopology(t, m, c, "s1")
}

// TestRebuildLeavesTheTargetUnchanged has three rebuilds in a row end before the old data is deleted.
func TestRebuildLeavesTheTargetUnchanged(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding, noRejoin))
	for _, step := range []struct {
		name string
		run  func(*testing.T, *testdb.Cluster, *site, running)
	}{{"cancelled during the copy", cancelDuringTheCopy}, {"cancelled at the end", cancelAtTheEnd}, {"written during the copy", writeDuringTheCopy}} {
		require.True(t, t.Run(step.name, func(t *testing.T) { step.run(t, c, x, m) }))
		require.NoError(t, os.Remove(filepath.Join(x.dir, "hold.there")))
		x.awaitScript(t.Context(), t)
	}
}

// cancelDuringTheCopy stops a rebuild: the server is as it was.
func cancelDuringTheCopy(t *testing.T, c *testdb.Cluster, x *site, m running) {
	hold := x.held(t, "copy")
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
	there(t, hold)
	_, err := m.Command(t.Context(), monitor.Command{Action: monitor.ActRebuild, Server: "s2"})
	require.ErrorIs(t, err, monitor.ErrBusy)
	require.Equal(t, reply.ID, accepted(t, m, monitor.Command{Action: monitor.ActCancel}).ID)
	rec := ended(t, m, reply.ID, 20*time.Second)
	require.Equal(t, operation.Cancelled, rec.Outcome)
	require.Contains(t, rec.Detail, "the data of s3 is unchanged")
	require.Empty(t, x.done())
	oneTopology(t, m, c, "s1")
}

func writeDuringTheCopy(t *testing.T, c *testdb.Cluster, x *site, m running) {
	hold := x.held(t, "copy")
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
	there(t, hold)
	c.Servers[2].MustExec(t, "CREATE TABLE app.only_here (id INT PRIMARY KEY)")
	require.NoError(t, os.Remove(hold))
	rec := ended(t, m, reply.ID, 60*time.Second)
	require.Equal(suite.Safety(t), operation.Failed, rec.Outcome)
	require.Contains(t, rec.Detail, "s3 now has transactions that s1 never had")
	require.Contains(t, rec.Detail, "the data of s3 is unchanged")
	c.Servers[2].MustExec(suite.Safety(t), "SELECT * FROM app.only_here")
}

// cancelAtTheEnd cancels a rebuild that waits until another replica has
// what the target has received: the target goes on replicating.
func cancelAtTheEnd(t *testing.T, c *testdb.Cluster, x *site, m running) {
	s2, s3 := c.Servers[1], c.Servers[2]
	hold := x.held(t, "copy")
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
	there(t, hold)
	s2.MustExec(t, "STOP SLAVE SQL_THREAD")
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context(), s3))
	require.NoError(t, os.Remove(hold))
	require.Eventually(t, func() bool {
		st, err := s3.ReplicaStatus(t.Context())
		return err == nil && st["Slave_IO_Running"] == "No"
	}, time.Minute, 10*time.Millisecond)
	accepted(t, m, monitor.Command{Action: monitor.ActCancel})
	rec := ended(t, m, reply.ID, 20*time.Second)
	require.Equal(t, operation.Cancelled, rec.Outcome)
	require.Contains(t, rec.Detail, "the data of s3 is unchanged")
	require.Empty(t, x.done())
	s2.MustExec(t, "START SLAVE SQL_THREAD")
	oneTopology(t, m, c, "s1")
}

// TestRebuildDelayed rebuilds a replica that is behind on purpose, in a second attempt: it is so again.
func TestRebuildDelayed(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding))
	s3 := c.Servers[2]
	s3.MustExec(t, "STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY=3600", "START SLAVE")
	until(t, m, 10*time.Second, "that is seen", func(v monitor.View) bool { return strings.Contains(v.Operations.Rejected["s3"], "delayed") })
	x.more(t, "start_server='exit 7'\n")
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
	require.Contains(t, ended(t, m, reply.ID, 60*time.Second).Detail, "may have incomplete data")
	m.stop()
	m = leader(t, configOf(c, x.rebuilding, named("next")))
	x.more(t, "")
	reply = accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
	require.Equal(t, operation.Done, ended(t, m, reply.ID, 60*time.Second).Outcome, "%+v", m.Operations())
	st, err := s3.ReplicaStatus(t.Context())
	require.NoError(t, err)
	require.Equal(t, "3600", st["SQL_Delay"])
}

// TestRebuildFromPrimaryWithEvents copies a primary whose events write all the time. They must not run on the copy.
func TestRebuildFromPrimaryWithEvents(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 2, "--event-scheduler=ON")
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding))
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY AUTO_INCREMENT, at INT)", "CREATE EVENT app.e ON SCHEDULE EVERY 1 SECOND DO INSERT INTO app.t (at) VALUES (@@server_id)")
	for range 2 {
		var reply monitor.Reply
		require.Eventually(t, func() bool { // s1 may have to be looked at again
			var err error
			reply, err = m.Command(t.Context(), monitor.Command{Action: monitor.ActRebuild, Server: "s2", Force: true})
			return err == nil
		}, time.Minute, 100*time.Millisecond)
		rec := ended(t, m, reply.ID, 90*time.Second)
		require.Equal(t, operation.Done, rec.Outcome, rec.Detail)
		require.Equal(suite.Safety(t), "0",
			c.Servers[1].MustQuery(t, fmt.Sprintf("SELECT COUNT(*) FROM app.t WHERE at=%d", c.Servers[1].ServerID())))
	}
}
