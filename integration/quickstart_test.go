package integration

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// tutorial runs commands from the documentation in a directory of its own, on free ports.
type tutorial struct {
	t        *testing.T
	dir, bin string
	api      string
	ports    *strings.Replacer
	// flavor is "MariaDB" or "MySQL". hosts turns the names of the production tutorial into those of the test.
	flavor string
	hosts  *strings.Replacer
}

func newTutorial(t *testing.T) *tutorial {
	t.Helper()
	suite.Extended(t)
	suite.Servers(t)
	t.Parallel()
	for _, program := range []string{"mariadbd", "mariadb-install-db", "mariadb-admin", "mariadb", "bash"} {
		if _, err := exec.LookPath(program); err != nil {
			suite.Missing(t, program+" is not installed")
		}
	}
	first, err := testdb.ReservePorts(5)
	require.NoError(t, err)
	port := func(i int) string { return strconv.Itoa(first + i) }
	u := &tutorial{t: t, dir: t.TempDir(), bin: binaries.Current(t).Dir(), api: testdb.FreeAddr(t), flavor: "MariaDB", hosts: sandbox}
	u.ports = strings.NewReplacer("340$i", "$(("+port(-1)+"+i))", "3401", port(0), "3402", port(1), "3403", port(2),
		"db1:3306", "127.0.0.1:"+port(0), "-P4006", "-P"+port(3), `:4006"`, ":"+port(3)+`"`, `:4008"`, ":"+port(4)+`"`)
	t.Cleanup(u.close)
	return u
}

func (u *tutorial) close() {
	if log, err := os.ReadFile(filepath.Join(u.dir, "lockstepd.log")); err == nil && u.t.Failed() {
		u.t.Log(string(log))
	}
	pids, _ := filepath.Glob(filepath.Join(u.dir, "*.pid"))
	for _, path := range pids {
		text, _ := os.ReadFile(path)
		pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
		if cwd, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid)); strings.HasPrefix(cwd, u.dir) { // the ID may have been reused
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

// run requires that a script succeeds, and returns its standard output.
func (u *tutorial) run(script string) string {
	u.t.Helper()
	ctx, cancel := context.WithTimeout(u.t.Context(), 5*time.Minute)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "bash", "-e", "-c", u.ports.Replace(script))
	cmd.Dir, cmd.WaitDelay, cmd.Stderr = u.dir, 5*time.Second, &stderr
	cmd.Env = append(os.Environ(), "PATH="+u.bin+":"+os.Getenv("PATH"), "LOCKSTEP_SERVER=http://"+u.api, "XDG_STATE_HOME="+u.dir, "HOME="+u.dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.Output()
	require.NoError(u.t, err, "%s\n%s\n%s", script, out, &stderr)
	if strings.Contains(script, "lockstepctl init") {
		u.moveListeners()
	}
	return string(out)
}

// moveListeners is the only change to the file that init prints.
func (u *tutorial) moveListeners() {
	path := filepath.Join(u.dir, "lockstep.toml")
	text, err := os.ReadFile(path)
	require.NoError(u.t, err)
	moved := regexp.MustCompile(`_listen = .*`).ReplaceAllStringFunc(string(text), u.ports.Replace)
	require.NoError(u.t, os.WriteFile(path, fmt.Appendf(nil, "%s[http]\nlisten = %q\n", moved, u.api), 0o600))
}

const stockClient = "mariadb --no-defaults -uapp -papp-secret -h127.0.0.1 -NB"

// write starts the stock client in a loop. It appends each row's ID to the file acked or failed.
func (u *tutorial) write(port string, firstID int) (stop func()) {
	u.run(fmt.Sprintf(`touch writing acked
		(for ((id = %d; ; id++)); do
			[ -e writing ] && kill -0 $PPID || break
			if %s -P%s -e "INSERT INTO app.t VALUES ($id)"; then echo $id >>acked; else echo $id >>failed; fi
			sleep 0.02
		done; rm writer.pid) >writer.log 2>&1 &
		echo $! >writer.pid`, firstID, stockClient, port))
	u.awaitWrites()
	return func() { u.run("rm writing; while [ -e writer.pid ]; do sleep 0.1; done") }
}

func (u *tutorial) awaitWrites() {
	u.run(`goal=$(($(wc -l <acked) + 20)); until [ $(wc -l <acked) -ge $goal ]; do sleep 0.1; done`)
}

//go:embed testdata/debian-cluster.sh
var debianCluster string

// fakeSSH runs what prepare proposes for a Debian host against a server of debianCluster.
const fakeSSH = `mkdir fake; cat >fake/ssh <<'EOF'
#!/bin/sh
[ "$1" = root@127.0.0.1 ] || exit 255
exec sh -c "$(echo "$2" | sed "s|/etc/mysql/mariadb.conf.d|$LOCKSTEP_SERVER/conf.d|; s|systemctl restart mariadb|./restart $LOCKSTEP_SERVER|")"
EOF
chmod +x fake/ssh`

// TestSixSteps protects a stock cluster with nothing but the manual and what the commands print. Then it kills the primary.
func TestSixSteps(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for _, load := range []string{"busy", "idle"} {
		t.Run(load, func(t *testing.T) { sixSteps(newTutorial(t), load == "busy") })
	}
}

func sixSteps(u *tutorial, busy bool) {
	t := u.t
	commands := strings.Split(strings.TrimSpace(section(t, "setup/servers.md", "### An existing cluster", "\n### ")[0][2]), "\n")
	require.Len(t, commands, 4)
	u.run(debianCluster)
	u.run(fakeSSH)
	write := func(port string, firstID int) (stop func()) {
		if busy {
			return u.write(port, firstID)
		}
		return func() {}
	}
	const typed = " <<<PASSWORD"
	stop := write("3401", 1)

	// Steps 1 to 3. A person is slower than replication.
	u.run(strings.Replace(commands[0], "sudo mariadb", "mariadb --no-defaults -u$(id -un) -S s1/sock", 1))
	u.run("for s in s2 s3; do until mariadb --no-defaults -u$(id -un) -S $s/sock -e 'SHOW GRANTS FOR admin' | grep -q ALL; do sleep 0.1; done; done")
	u.run(commands[1] + typed)
	report := u.run(commands[2] + typed)
	t.Log(report)
	printed := regexp.MustCompile(`(?s)What remains:.*\n +(lockstepd [^\n]*)\n.* to 127.0.0.1:(\d+)\..*\n +(lockstepctl rolling [^\n]*)\n$`).
		FindStringSubmatch(report)
	require.NotNil(t, printed, report)
	require.Equal(t, commands[3], printed[1])

	// Steps 4 to 6.
	u.run(commands[3] + " >lockstepd.log 2>&1 & echo $! >lockstepd.pid; lockstepctl wait primary --cluster main")
	stop()
	require.NoFileExists(t, filepath.Join(u.dir, "failed"))
	stop = write(printed[2], 1_000_000)
	t.Log(u.run("PATH=$PWD/fake:$PATH " + strings.Replace(printed[3], " -- ", " --yes -- ", 1) + " 2>&1"))

	require.Regexp(t, `Changes made: 0\. Changes pending: 0\. Restarts pending: 0\.\n\n`+
		`Note: Replication is not encrypted, because no server offers TLS\..*\n`+
		`Note: Jobs on replicas need LOCAL.*\nNote: A switchover can interrupt a schema migration.*\nThe servers are prepared\. Verify`,
		u.run(commands[2]+typed))
	require.NotContains(t, u.run("lockstepctl check --config lockstep.toml"), "read_only=1")
	require.Contains(t, u.run("lockstepctl status"), "OK main")
	require.Regexp(t, "^main\t[^\t]+\tprimary\tyes\t.*\n$", u.run("lockstepctl list monitors --tsv --direct --config lockstep.toml"))
	if !busy {
		stop = u.write("4006", 1)
	}
	u.awaitWrites()

	primary := strings.TrimSpace(u.run(stockClient + " -P4006 -e 'SELECT @@server_id'"))
	u.run("kill -9 $(cat s" + primary + ".pid)")
	u.awaitWrites()
	stop()
	acked := strings.Fields(u.run("cat acked"))
	require.Subset(suite.Safety(t), strings.Fields(u.run(stockClient+" -P4006 -e 'SELECT id FROM app.t'")), acked)
	t.Logf("%d rows acknowledged, none lost", len(acked))
}
