package life

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// daemon is a lockstepd that keeps its file, ports and log across restarts.
type daemon struct {
	name                string
	http, writes, reads string
	cmd                 *exec.Cmd // nil while it is stopped
	frozen              bool
}

func (d *daemon) url() string    { return "http://" + d.http }
func (d *daemon) answers() bool  { return d.cmd != nil && !d.frozen }
func (d *daemon) config() string { return d.name + ".toml" }

// configure gives two daemons the file that init has printed, and the mail hooks of the manual.
func (l *life) configure(printed string) {
	const section = "[cluster.main]\n"
	hooks := mailHooks(l.t, l.path(mailbox))
	for _, name := range []string{"m1", "m2"} {
		d := &daemon{name: name, http: testdb.FreeAddr(l.t), writes: testdb.FreeAddr(l.t), reads: testdb.FreeAddr(l.t)}
		text := strings.Replace(printed, section, fmt.Sprintf("%skeep_connections = [%q]\n", section, analyst), 1)
		for key, value := range map[string]string{
			"monitor_name": name, "write_listen": d.writes, "read_listen": d.reads,
			"timeout":            "3s",  // as in the other tests
			"auto_ack_after":     "1s",  // months pass between two real failovers
			"switchover_timeout": "90s", // the daemons are compared while a switchover waits
		} {
			text = regexp.MustCompile(`(?m)^`+key+` = .*\n`).ReplaceAllString(text, "")
			text = strings.Replace(text, section, fmt.Sprintf("%s%s = %q\n", section, key, value), 1)
		}
		l.write(d.config(), strings.Replace(text, section, fmt.Sprintf("[http]\nlisten = %q\n%s%s", d.http, hooks, section), 1))
		l.write(name+".log", "")
		l.daemons = append(l.daemons, d)
	}
}

// updateFiles puts the stored server list into the daemons' files.
func (l *life) updateFiles() {
	list := l.ctl("server", "list", withFile)
	for _, d := range l.daemons {
		settings, _, found := strings.Cut(l.read(d.config()), "[[cluster.main.")
		require.True(l.t, found)
		l.write(d.config(), settings+list)
	}
	l.reload()
}

func (l *life) reload() {
	for _, d := range shuffled(l.random, l.daemons) {
		require.NoError(l.t, d.cmd.Process.Signal(syscall.SIGHUP))
	}
}

func (l *life) start(d *daemon) {
	log := l.openLog(d.name)
	defer log.Close()
	cmd := l.command(context.Background(), "lockstepd", "--config", l.path(d.config())) // close still needs the daemon
	cmd.Stdout, cmd.Stderr, cmd.Env = log, log, append(cmd.Env, l.systemd.Variable())
	require.NoError(l.t, testdb.StartTied(cmd))
	d.cmd = cmd
}

func (l *life) stop(d *daemon) { require.NoError(l.t, d.terminate()) }

func (d *daemon) terminate() error {
	if err := d.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	err := d.cmd.Wait()
	d.cmd = nil
	return err
}

func (l *life) freezeDaemon(d *daemon) {
	require.NoError(l.t, d.cmd.Process.Signal(syscall.SIGSTOP))
	d.frozen = true
}

func (l *life) thawDaemon(d *daemon) {
	require.NoError(l.t, d.cmd.Process.Signal(syscall.SIGCONT))
	d.frozen = false
}

func (l *life) other(d *daemon) *daemon { return l.daemons[1-slices.Index(l.daemons, d)] }

func (d *daemon) kill() {
	if d.cmd != nil {
		_ = d.cmd.Process.Kill() // it may have ended already
		_ = d.cmd.Wait()
		d.cmd, d.frozen = nil, false
	}
}

func (d *daemon) get(t testing.TB, path string) []byte {
	t.Helper()
	body, err := (&binaries.Daemon{URL: d.url()}).Get(t.Context(), path)
	require.NoError(t, err)
	return body
}

func (d *daemon) view(t testing.TB) (v monitor.View) {
	t.Helper()
	require.NoError(t, json.Unmarshal(d.get(t, "/v1/clusters/main"), &v))
	return v
}

// leader waits until the view of the primary monitor meets a condition.
func (l *life) leader(what string, holds func(monitor.View) bool) (d *daemon, v monitor.View) {
	l.t.Helper()
	suite.Eventually(l.t, func(t testing.TB) bool {
		for _, d = range l.daemons {
			if !d.answers() {
				continue
			}
			if v = d.view(t); v.Monitor.Primary {
				return holds(v)
			}
		}
		return false
	}, patience, poll, what)
	return d, v
}

func (l *life) anyLeader() (*daemon, monitor.View) {
	l.t.Helper()
	return l.leader("a primary monitor", func(monitor.View) bool { return true })
}
