// Helpers that run a pair with the real programs.

package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

const codeSuspended = "semi_sync_suspended"

// livePair is two servers as init and prepare leave them, with a daemon and a client that writes all the time.
type livePair struct {
	t            *testing.T
	dir, version string
	s1, s2       *testdb.Server
	// members has all servers that were started, by name.
	members map[string]*testdb.Server
	daemon  *binaries.Daemon
	writer  *testdb.Writer
}

// onPairs runs a test on both flavors. With witness, s3 is one.
func onPairs(t *testing.T, witness bool, test func(*testing.T, *livePair)) {
	suite.Extended(t)
	t.Parallel()
	for name, version := range map[string]string{"MariaDB": "", "MySQL": testdb.MySQL} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, startPair(t, version, witness))
		})
	}
}

func startPair(t *testing.T, version string, witness bool) *livePair {
	t.Helper()
	p := &livePair{t: t, dir: t.TempDir(), version: version, members: map[string]*testdb.Server{}}
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{Server: testdb.Options{Version: version},
		Each: func(_ int, o *testdb.Options) { p.options(o) }})
	p.s1, p.s2 = c.Servers[0], c.Servers[1]
	p.members["s1"], p.members["s2"] = p.s1, p.s2
	p.s1.MustExec(t, slices.Concat([]string{"SET GLOBAL read_only=0", testdb.WriterTable("")}, pairAdmin)...)
	require.NoError(t, c.WaitSync(t.Context()))
	p.write("admin.password", "Adm1n-secret")

	command := []string{"init", "--from", p.s1.Addr() + "," + p.s2.Addr(), "--secrets", p.dir}
	if witness {
		command = append(command, "--witness", p.install("s3").Addr())
	}
	const header = "[cluster.main]\n"
	port := testdb.FreeAddr(t)
	replaced := regexp.MustCompile(`(?m)^(timeout|auto_ack_after|write_listen|read_listen) = .*\n`)
	text := replaced.ReplaceAllString(p.asAdmin(command...).Stdout, "")
	text = strings.Replace(text, header, fmt.Sprintf("%stimeout = \"3s\"\nauto_ack_after = \"1s\"\nwrite_listen = %q\n", header, port), 1)
	text = strings.ReplaceAll(text, "${STATE_DIRECTORY:-.}", p.dir)
	p.write("lockstep.toml", text)
	p.asAdmin("prepare", pairFile, "--apply", "--drop-ins", p.dir)
	for name := range p.members {
		require.NoError(t, os.Rename(filepath.Join(p.dir, "lockstep-"+name+".cnf"), filepath.Join(p.dir, name, "lockstep.cnf")))
	}
	p.daemon = binaries.Current(t).Start(t, text)
	p.awaitLossless("s1")
	p.writer = testdb.StartWriter(t.Context(), func() (string, bool) { return port, true },
		testdb.WriterOptions{Clients: 2, Every: 50 * time.Millisecond, Timeout: 5 * time.Minute})
	p.awaitWrites()
	return p
}

const pairFile = "--config=lockstep.toml"

var pairAdmin = []string{"CREATE USER admin IDENTIFIED BY 'Adm1n-secret'", "GRANT ALL ON *.* TO admin WITH GRANT OPTION"}

func (p *livePair) options(o *testdb.Options) {
	o.IncludeDir = filepath.Join(p.dir, o.Name)
	require.NoError(p.t, os.Mkdir(o.IncludeDir, 0o700))
	o.ExtraArgs = []string{"--read-only"} // saves the restart that prepare asks for
	if p.version == testdb.MySQL {
		o.ExtraArgs = append(o.ExtraArgs, smallPerformanceSchema...)
		o.Prefix = []string{"env", fmt.Sprint("MYSQLD_PARENT_PID=", os.Getpid())} // it then expects a supervisor after a clone
	}
}

// install starts an empty server that has only an administrator's account.
func (p *livePair) install(name string) *testdb.Server {
	o := testdb.Options{Name: name, ServerID: uint32(len(p.members) + 1), Version: p.version, NoAccounts: true}
	p.options(&o)
	s := testdb.New(p.t, o)
	s.MustExec(p.t, slices.Concat([]string{"SET sql_log_bin=0"}, pairAdmin)...)
	p.members[name] = s
	return s
}

func (p *livePair) write(name, text string) {
	require.NoError(p.t, os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600))
}

// run runs lockstepctl, and calls meanwhile again and again until that has ended.
func (p *livePair) run(meanwhile func(), args ...string) binaries.Result {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), 5*time.Minute)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, binaries.Current(p.t).Ctl(), append([]string{"--timeout=1m"}, args...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = p.dir, &stdout, &stderr, time.Second
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + p.dir, "XDG_STATE_HOME=" + p.dir}
	if p.daemon != nil {
		cmd.Env = append(cmd.Env, "LOCKSTEP_SERVER="+p.daemon.URL)
	}
	require.NoError(p.t, testdb.StartTied(cmd))
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			if p.daemon != nil || err != nil {
				p.t.Logf("%s lockstepctl %s\n%s%s", time.Now().Format(time.TimeOnly), strings.Join(args, " "), &stderr, &stdout)
			}
			binaries.NoPanic(p.t, stderr.String())
			return binaries.Result{Stdout: stdout.String(), Stderr: stderr.String(), Code: cmd.ProcessState.ExitCode()}
		case <-time.After(poll):
			meanwhile()
		}
	}
}

// ctl requires that a command succeeds.
func (p *livePair) ctl(args ...string) binaries.Result {
	p.t.Helper()
	r := p.run(func() {}, args...)
	require.Zero(p.t, r.Code, r.Stderr)
	return r
}

// asAdmin is ctl with the administrator's login. It restarts a MySQL server that a clone has ended.
func (p *livePair) asAdmin(args ...string) binaries.Result {
	p.t.Helper()
	var wereRunning []*testdb.Server
	for _, s := range p.members {
		if s.MySQL() && s.Running() {
			wereRunning = append(wereRunning, s)
		}
	}
	r := p.run(func() {
		for _, s := range wereRunning {
			if !s.Running() {
				p.restart(s)
			}
		}
	}, append(args, "--user=admin", "--password-file=admin.password")...)
	require.Zero(p.t, r.Code, r.Stderr)
	return r
}

// add runs server add, and returns all that it has printed.
func (p *livePair) add(s *testdb.Server, flags ...string) string {
	p.t.Helper()
	r := p.asAdmin(append([]string{"server", "add", s.Name(), "--address", s.Addr(), pairFile}, flags...)...)
	return r.Stderr + r.Stdout
}

func (p *livePair) restart(s *testdb.Server) { require.NoError(p.t, s.Restart(p.t.Context())) }

func (p *livePair) stop(s *testdb.Server) { require.NoError(p.t, s.Stop(p.t.Context())) }

func (p *livePair) until(what string, ok func(monitor.View) bool) {
	p.t.Helper()
	suite.Eventually(p.t, func(t testing.TB) bool {
		body, err := p.daemon.Get(t.Context(), "/v1/clusters/main")
		require.NoError(t, err)
		var v monitor.View
		require.NoError(t, json.Unmarshal(body, &v))
		require.True(t, ok(v), "%s\n%v", viewSummary(v), v.Diagnoses)
		return true
	}, 2*time.Minute, 5*poll, what)
}

func (p *livePair) awaitWrites() {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), 2*time.Minute)
	defer cancel()
	require.NoError(p.t, p.writer.WaitAcked(ctx, 6), "no commit is confirmed")
}

// awaitLossless waits until a failover would lose nothing, and no server of the cluster has a row that names one.
func (p *livePair) awaitLossless(primary string) {
	p.t.Helper()
	var members []monitor.ServerView
	p.until("lossless with the primary "+primary, allOf(settled, offers(primary), func(v monitor.View) bool {
		members = v.Servers
		return v.Health == monitor.HealthOK && v.Readiness.Ready && v.Readiness.Loss == readiness.LossNone && v.Operations.Running == nil
	}))
	for _, s := range members {
		p.awaitRow(p.members[s.Name], "")
	}
	if p.writer != nil {
		p.awaitWrites()
		nothingLost(p.t, p.writer, p.members[primary])
	}
}

// named returns the server that a copy of the row names.
func (p *livePair) named(t testing.TB, s *testdb.Server) string {
	t.Helper()
	var a statetable.Alone
	text := s.MustQuery(t, "SELECT IFNULL(MAX(value), '{}') FROM lockstep.state WHERE name=?", statetable.AloneName)
	require.NoError(t, json.Unmarshal([]byte(text), &a))
	return a.Server
}

func (p *livePair) awaitRow(s *testdb.Server, want string) {
	p.t.Helper()
	suite.Eventually(p.t, func(t testing.TB) bool { return p.named(t, s) == want }, time.Minute, 5*poll, "%s names %q", s.Name(), want)
}

// requireAlone requires that the copies on these servers name the first, and that it confirms commits.
func (p *livePair) requireAlone(copies ...*testdb.Server) {
	p.t.Helper()
	p.awaitWrites()
	for _, s := range copies {
		require.Equal(suite.Safety(p.t), copies[0].Name(), p.named(p.t, s), "the row on %s", s.Name())
	}
	p.until("the suspension is reported", hasFault(codeSuspended, copies[0].Name()))
}

func commitsWait(v monitor.View) bool { return faultText(v, "commits_wait") != "" }
