package integration

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// programs are lockstepd and lockstepctl, and how they are run.
type programs struct {
	dir, config, url string
	daemon           *exec.Cmd
}

// built configures a daemon that rebuilds servers.
func built(t *testing.T, c *testdb.Cluster, x *site) *programs {
	t.Helper()
	p := &programs{dir: t.TempDir()}
	script, err := filepath.Abs("../deploy/rebuild/mariadb-backup.sh")
	require.NoError(t, err)
	listen := testdb.FreeAddr(t)
	p.url = "http://" + listen
	password := filepath.Join(p.dir, "backup.password")
	require.NoError(t, os.WriteFile(password, []byte(backupPassword+"\n"), 0o600))
	var b strings.Builder
	fmt.Fprintf(&b, "[http]\nlisten = %q\n[cluster.test]\nuser = %q\npassword = %q\nreplication_user = %q\nreplication_password = %q\n",
		listen, testdb.MonitorUser, testdb.MonitorPassword, testdb.ReplUser, testdb.ReplPassword)
	fmt.Fprintf(&b, "interval = \"400ms\"\ntimeout = \"3s\"\nwait_timeout_floor = \"1s\"\nauto_rejoin = true\nkeep_connections = [%q]\n", testdb.RootUser)
	written := configOf(c)
	fmt.Fprintf(&b, "cluster_id = %q\ncluster_key = %q\n", written.ClusterID, written.ClusterKey)
	fmt.Fprintf(&b, "rebuild_command = [%q, %q]\nrebuild_user = %q\nrebuild_password_file = %q\n", script, x.conf(), backupUser, password)
	for i, s := range c.Servers {
		fmt.Fprintf(&b, "[[cluster.test.server]]\nname = %q\naddress = %q\n", serverName(i), s.Addr())
	}
	p.config = filepath.Join(p.dir, "lockstep.toml")
	require.NoError(t, os.WriteFile(p.config, []byte(b.String()), 0o600))
	t.Cleanup(func() {
		p.kill(t)
		if text, err := os.ReadFile(filepath.Join(p.dir, "log")); err == nil && t.Failed() {
			t.Logf("%s", text)
		}
	})
	return p
}

// start starts the daemon, and waits until it may act.
func (p *programs) start(t *testing.T) {
	t.Helper()
	log, err := os.OpenFile(filepath.Join(p.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	require.NoError(t, err)
	defer func() { _ = log.Close() }()
	p.daemon = exec.CommandContext(context.Background(), binaries.Current(t).Daemon(), "--config", p.config) //nolint:gosec // built here
	p.daemon.Stdout, p.daemon.Stderr = log, log
	require.NoError(t, testdb.StartTied(p.daemon))
	p.says(t, `"role": "primary"`, "show", "monitor", "-o", "json")
}

func (p *programs) kill(t *testing.T) {
	t.Helper()
	if p.daemon != nil {
		_ = p.daemon.Process.Kill()
		_ = p.daemon.Wait() // it was killed
		p.daemon = nil
	}
}

// ctl runs a command.
func (p *programs) ctl(t *testing.T, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	r := binaries.Run(t, binaries.Current(t).Ctl(), append(args, "--server", p.url)...)
	return r.Stdout, r.Stderr, r.Code
}

// says waits until a command prints a text.
func (p *programs) says(t *testing.T, text string, args ...string) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		out, errs, _ := p.ctl(t, args...)
		if strings.Contains(out, text) {
			return
		}
		require.True(t, time.Now().Before(deadline), "no %q in %s%s", text, out, errs)
	}
}

// TestRebuildDaemonKilled kills lockstepd while a server is rebuilt, before and after
// the old data is gone, and starts it again.
func TestRebuildDaemonKilled(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	p := built(t, c, x)
	p.start(t)
	_, refused, code := p.ctl(t, "call", "rebuild", "s1", "--yes")
	require.Equal(t, 4, code, refused)

	// The command goes on without the daemon, is not told to go on, and ends.
	hold := x.held(t, "copy")
	id, errs, code := p.ctl(t, "call", "rebuild", "s3", "--yes", "--wait=false")
	require.Equal(t, 0, code, errs)
	there(t, hold)
	p.says(t, "Server s3 is being rebuilt from s2", "explain")
	p.says(t, "Rebuilding", "list", "servers")
	p.kill(t)
	require.NoError(t, os.Remove(hold))
	copied := filepath.Join(filepath.Dir(c.Servers[2].Log()), "data.lockstep", "data")
	require.Eventually(t, func() bool { _, err := os.Stat(copied); return err != nil }, time.Minute, 20*time.Millisecond, "%s goes on", id)
	require.Empty(t, x.done())
	p.start(t)
	p.says(t, "Replica, Read-only, Running", "list", "servers")
	require.NotContains(t, c.Primary().MustQuery(t, "SELECT GROUP_CONCAT(value) FROM lockstep.state WHERE name LIKE 'rebuild%'"), "replacing")

	hold = x.held(t, "start")
	require.NoError(t, os.Remove(hold+".there"))
	_, errs, code = p.ctl(t, "call", "rebuild", "s3", "--yes", "--wait=false")
	require.Equal(t, 0, code, errs)
	there(t, hold)
	p.kill(t)
	require.NoError(t, os.Remove(hold))
	require.Eventually(t, func() bool { return len(x.done()) == 2 }, time.Minute, 20*time.Millisecond, "the command was cut off")
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	p.start(t)
	p.says(t, "The rebuild of s3 from s2 is unfinished: the server is not used", "explain")
	require.True(suite.Safety(t), alone(t, c.Servers[2]), "a server of which nobody knows what it has was joined")
	x.more(t, "")
	out, errs, code := p.ctl(t, "call", "rebuild", "s3", "--yes")
	require.Equal(t, 0, code, errs)
	require.Contains(t, out, "s3  copy the data")
	t.Log(out)
	require.NoError(suite.Safety(t), c.WaitSync(t.Context()))
	require.Equal(suite.Safety(t), "0", c.Servers[2].MustQuery(t, "SELECT COUNT(*) FROM app.t"))
	p.says(t, "rebuild", "history")
}

// TestRebuildBySSH has the script reach the servers' hosts by ssh, as it does where
// nobody tells it otherwise.
func TestRebuildBySSH(t *testing.T) {
	t.Parallel() // most of it is waiting
	sshd := testdb.Program(t, "/usr/sbin/sshd", "openssh-server")
	c := rebuilt(t, 3)
	x := newSite(t, c)
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	for _, k := range []string{"host", "user"} {
		out, err := exec.CommandContext(t.Context(), "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", in(k)).CombinedOutput()
		require.NoError(t, err, string(out))
	}
	port := strconv.Itoa(testdb.FreePort(t))
	conf := fmt.Sprintf("ListenAddress 127.0.0.1:%s\nHostKey %s\nAuthorizedKeysFile %s\nPidFile none\nStrictModes no\nUsePAM no\nPermitRootLogin yes\nPasswordAuthentication no\n", port, in("host"), in("user.pub"))
	conf += fmt.Sprintf("SetEnv PATH=%s:%s\n", filepath.Dir(backupProgram(t)), os.Getenv("PATH"))
	require.NoError(t, os.WriteFile(in("sshd_config"), []byte(conf), 0o600))
	if os.Geteuid() == 0 {
		require.NoError(t, os.MkdirAll("/run/sshd", 0o755)) // it refuses to start without
	}
	daemon := exec.CommandContext(context.Background(), sshd, "-D", "-e", "-f", in("sshd_config"))
	var log bytes.Buffer
	daemon.Stderr = &log
	require.NoError(t, testdb.StartTied(daemon))
	t.Cleanup(func() {
		_ = daemon.Process.Kill()
		_ = daemon.Wait() // it was killed
		if t.Failed() {
			t.Log(log.String())
		}
	})
	require.Eventually(t, func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		return err == nil && conn.Close() == nil
	}, time.Minute, 20*time.Millisecond)
	// As it is without the function of the other tests.
	text, err := os.ReadFile(x.conf())
	require.NoError(t, err)
	own := strings.Replace(string(text), "remote() { sh -c \"$2\"; }\n", fmt.Sprintf("ssh_user=$(id -un)\nssh_options='-p %s -i %s -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR'\n", port, in("user")), 1)
	require.NotEqual(t, string(text), own)
	require.NoError(t, os.WriteFile(x.conf(), []byte(own), 0o600))

	m := leader(t, configOf(c, x.rebuilding))
	w := writing(t, c, m)
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
	rec := ended(t, m, reply.ID, 180*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	t.Logf("rebuilt in %v", rec.EndedAt.Sub(rec.StartedAt))
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	w.Stop()
	oneTopology(t, m, c, "s1")
	nothingLost(t, w, c.Servers...)
}
