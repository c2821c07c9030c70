package life

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

const withFile = "--config=m1.toml"

func asAdmin(args ...string) []string {
	return append(args, "--user=admin", "--password-file=admin.password")
}

// withRestarts adds the program that stands for ssh and systemctl. It installs the drop-in, and asks the test for the restart.
func withRestarts(args ...string) []string {
	return append(args, "--", "sh", "-ec", `[ -z "$LOCKSTEP_DROP_IN" ] || cp "$LOCKSTEP_DROP_IN" "$LOCKSTEP_SERVER.d/zz-lockstep.cnf"
		touch "$LOCKSTEP_SERVER.d/restart"; while [ -e "$LOCKSTEP_SERVER.d/restart" ]; do sleep 0.1; done`)
}

// command prepares a program that knows only this cluster, whatever the user's own environment names.
func (l *life) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	var urls []string
	for _, d := range l.daemons {
		urls = append(urls, d.url())
	}
	cmd := exec.CommandContext(ctx, filepath.Join(l.bin, program), args...)
	cmd.Dir, cmd.WaitDelay = l.dir, 5*time.Second
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + l.dir, "XDG_STATE_HOME=" + l.dir, "TMPDIR=" + l.dir,
		"LOCKSTEP_SERVER=" + strings.Join(urls, ",")}
	return cmd
}

// ask runs a lockstepctl command that changes nothing, and returns its output even if it fails.
func (l *life) ask(d *daemon, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	out, err := l.command(ctx, "lockstepctl", append(args, "--server", d.url())...).CombinedOutput()
	binaries.NoPanic(l.t, string(out))
	return string(out), err
}

// ctl requires that a lockstepctl command succeeds, and returns its standard output.
func (l *life) ctl(args ...string) string {
	l.t.Helper()
	return l.copyTo(nil, args...)
}

// copyTo is ctl for a command that copies data. MySQL exits after a clone, for its supervisor to start it again.
func (l *life) copyTo(targets []*testdb.Server, args ...string) string {
	l.t.Helper()
	line, _, _ := strings.Cut("lockstepctl "+strings.Join(args, " "), " -- ")
	l.t.Log(" ", line)
	ctx, cancel := context.WithTimeout(l.t.Context(), commandLimit)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := l.command(ctx, "lockstepctl", append([]string{"--timeout=1m"}, args...)...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	require.NoError(l.t, testdb.StartTied(cmd))
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			output := fmt.Sprintf("%s %s\n%s%s\n", time.Now().Format(time.TimeOnly), line, &stdout, &stderr)
			l.appendLog("lockstepctl", output)
			binaries.NoPanic(l.t, output)
			require.NoError(l.t, err, output)
			return stdout.String()
		case <-time.After(poll):
			l.supervise(targets)
		}
	}
}

func (l *life) supervise(cloned []*testdb.Server) {
	for _, s := range l.members() {
		request := l.path(s.Name() + ".d/restart")
		if _, err := os.Stat(request); err == nil {
			if l.beforeRestart != nil {
				l.beforeRestart(s)
			}
			l.restartAged(s)
			require.NoError(l.t, os.Remove(request))
		}
		if s.MySQL() && !s.Running() && slices.Contains(cloned, s) {
			l.restart(s)
		}
	}
}

// describe logs what an operator would look at after a failure.
func (l *life) describe() {
	for _, d := range l.daemons {
		if !d.answers() {
			continue
		}
		for _, command := range []string{"list servers", "explain", "history"} {
			out, _ := l.ask(d, strings.Fields(command)...) // the exit code only repeats the text
			l.t.Logf("%s: lockstepctl %s\n%s", d.name, command, out)
		}
	}
}
