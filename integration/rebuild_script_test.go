package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// dataOf is the data directory of a server.
func dataOf(s interface{ Log() string }) string { return filepath.Join(filepath.Dir(s.Log()), "data") }

// TestRebuildOnAwkwardHosts rebuilds once, on hosts with all that the script has to allow for:
//   - The data directories are symbolic links. All of the old data goes, and all of the new data comes.
//   - SELinux is on, so the copy is labelled as the data directory before the server starts.
//   - The login has another password in its home directory, and that of rebuild_user counts.
//   - There are more tables than a session may open files, and mariadb-backup keeps all of them open.
func TestRebuildOnAwkwardHosts(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	for name, text := range map[string]string{
		"selinuxenabled": "#!/bin/sh\nexit 0\n",
		"chcon":          fmt.Sprintf("#!/bin/sh\n[ -e \"$3/ibdata1\" ] && [ -d \"$3/mysql\" ] && echo \"$1 $2\" >>'%s/labelled'\n", x.dir),
		".my.cnf":        "[client]\nuser=root\npassword=other\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(x.dir, name), []byte(text), 0o700)) //nolint:gosec // programs
	}
	for i := range 100 {
		c.Primary().MustExec(t, fmt.Sprintf("CREATE TABLE app.t%d (id INT PRIMARY KEY)", i))
	}
	conf := fmt.Sprintf("remote() { (ulimit -Sn 64; HOME='%s' PATH='%[1]s':$PATH sh -c \"$2\"); }\n", x.dir)
	for i, s := range c.Servers {
		link := filepath.Join(x.dir, "data of "+serverName(i))
		require.NoError(t, os.Symlink(dataOf(s), link))
		conf += fmt.Sprintf("[ $LOCKSTEP_TARGET != %[1]s ] || datadir='%[2]s'\n[ $LOCKSTEP_DONOR != %[1]s ] || donor_datadir='%[2]s'\n", serverName(i), link)
	}
	x.more(t, conf)
	m := leader(t, configOf(c, x.rebuilding))
	s3 := c.Servers[2]
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	errantOn(t, s3)
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", Force: true})
	require.Equal(t, operation.Done, ended(t, m, reply.ID, 60*time.Second).Outcome, "%+v", m.Operations())
	oneTopology(t, m, c, "s1")
	require.Equal(suite.Safety(t), "1", s3.MustQuery(t, "SELECT COUNT(*) FROM app.t"))
	_, err := os.Stat(filepath.Join(dataOf(s3), "app", "errant.ibd"))
	require.ErrorIs(suite.Safety(t), err, os.ErrNotExist, "old data is left")
	labelled, err := os.ReadFile(filepath.Join(x.dir, "labelled"))
	require.NoError(t, err)
	require.Equal(t, "-R --reference="+dataOf(s3)+"\n", string(labelled))
}

// TestRebuildFromBusyReplica copies a replica on which a parallel applier has prepared a transaction, and waits for an
// earlier one to commit. The backup's position is behind its data, too. The target starts, and has each transaction once.
func TestRebuildFromBusyReplica(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding))
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY, v INT)", "INSERT INTO app.t VALUES (1, 0)", "CREATE TABLE app.keyless (v INT)")
	stale, err := s1.GTID(t.Context())
	require.NoError(t, err)
	s1.MustExec(t, "INSERT INTO app.keyless VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))

	hold := x.held(t, "copy")
	holding, err := os.ReadFile(filepath.Join(x.dir, "more.conf"))
	require.NoError(t, err)
	// A real backup records a stale position only now and then.
	x.more(t, fmt.Sprintf(`%seval "held_$(declare -f remote)"
remote() {
	case $2 in *--prepare*) sed -i 's/[0-9-]*$/%s/' '%s'.lockstep/data/*_binlog_info ;; esac
	held_remote "$@"
}
`, holding, stale, dataOf(s3)))
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: "s2"})
	there(t, hold)
	blocker, err := s2.Root().BeginTx(t.Context(), nil)
	require.NoError(t, err)
	var v int
	require.NoError(t, blocker.QueryRowContext(t.Context(), "SELECT v FROM app.t WHERE id = 1 LOCK IN SHARE MODE").Scan(&v))
	s1.MustExec(t, "UPDATE app.t SET v = v + 1 WHERE id = 1", "INSERT INTO app.t VALUES (2, 10)")
	suite.Eventually(t, func(t testing.TB) bool {
		return s2.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE = 'Waiting for prior transaction to commit'") != "0"
	}, waitLimit(time.Minute), poll, "an applier of s2 waits for its turn")
	require.NoError(t, os.Remove(hold))
	until(t, m, time.Minute, "the data is copied", func(monitor.View) bool {
		_, err := os.Stat(dataOf(s3) + ".lockstep/prepare.log")
		return err == nil
	})
	require.NoError(t, blocker.Rollback())

	rec := ended(t, m, reply.ID, 60*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	require.NotContains(t, strings.Join(rec.Warnings, "\n"), "unchecked")
	oneTopology(t, m, c, "s1")
	require.NoError(suite.Safety(t), c.WaitSync(t.Context()))
	require.Equal(suite.Safety(t), "1,10", s3.MustQuery(t, "SELECT GROUP_CONCAT(v ORDER BY id) FROM app.t"))
	require.Equal(suite.Safety(t), "1", s3.MustQuery(t, "SELECT COUNT(*) FROM app.keyless"))
}

// TestRebuildWarnsOfAnUncheckedCopy has no mariadbd of the right version on the target's host. The host's name,
// which the warning repeats, must not be taken for a position.
func TestRebuildWarnsOfAnUncheckedCopy(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding))
	x.more(t, `remote() { sh -c 'mariadbd() { echo Ver 5.5.68; }; hostname() { printf %s "db\n0-1-999999"; }; '"$2"; }`+"\n")
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: "s2"})
	rec := ended(t, m, reply.ID, 60*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	require.Contains(t, strings.Join(rec.Warnings, "\n"), "the copy is used unchecked")
	require.Contains(t, strings.Join(rec.Warnings, "\n"), `db\n0-1-999999`)
	oneTopology(t, m, c, "s1")
}

// TestRebuildRepeatsABackupThatReadATornPage has mariadb-backup fail twice after it has sent some files.
func TestRebuildRepeatsABackupThatReadATornPage(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding))
	programs := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(programs, "mariadb-backup"), []byte(`#!/bin/sh
PATH=${PATH#*:}
mariadb-backup "$@" || exit
case " $* " in *" --backup "*) printf x >>"$0.runs" ;; *) exit 0 ;; esac
[ "$(cat "$0.runs")" != xxx ] || exit 0
echo "FATAL ERROR: Failed to validate first page of the file app/writes, error 61" >&2
exit 1
`), 0o700))
	x.more(t, `remote() { PATH=`+programs+`:$PATH sh -c "$2"; }`+"\n")
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: "s2"})
	rec := ended(t, m, reply.ID, 90*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	runs, err := os.ReadFile(filepath.Join(programs, "mariadb-backup.runs"))
	require.NoError(t, err)
	require.Equal(t, "xxx", string(runs))
	oneTopology(t, m, c, "s1")
}

// TestRebuildDiskOfDataDirectory has the data directory on a disk of its own, which is
// too small, or fails while the copy is moved there: the rebuild fails.
func TestRebuildDiskOfDataDirectory(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding))
	rebuild := func() operation.Record {
		reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
		return ended(t, m, reply.ID, 60*time.Second)
	}
	// Files that are not in the data directory would be those of before.
	x.more(t, "remote() { sh -c 'my_print_defaults() { echo --innodb_undo_directory=/elsewhere; }; '\"$2\"; }\n")
	rec := rebuild()
	require.Contains(t, rec.Detail, "my.cnf has the server keep files in /elsewhere")
	for _, s := range c.Servers {
		require.NoError(t, os.WriteFile(filepath.Join(dataOf(s), "app", "t.isl"), nil, 0o600))
	}
	x.more(t, "")
	require.Contains(t, rebuild().Detail, "has a table with a DATA DIRECTORY of its own")
	for _, s := range c.Servers {
		require.NoError(t, os.Remove(filepath.Join(dataOf(s), "app", "t.isl")))
	}
	require.Empty(t, x.done())

	x.more(t, `remote() {
	case $2 in
	*left=*) sh -c 'df() { case $2 in *.lockstep) command df "$@" ;; *) echo "disk 9 9 0 100% /" ;; esac; }; du() { echo 1; }; '"$2" ;;
	*) sh -c "$2" ;;
	esac
}
`)
	rec = rebuild()
	require.Equal(t, operation.Failed, rec.Outcome)
	require.Contains(t, rec.Detail, "has room for 1 KiB")
	require.Contains(t, rec.Detail, "the data of s3 is unchanged")
	require.Empty(t, x.done())

	mv, err := exec.LookPath("mv")
	require.NoError(t, err)
	// It moves all but the database app.
	require.NoError(t, os.WriteFile(filepath.Join(x.dir, "mv"), []byte("#!/bin/bash\nfor a; do\n\tshift\n\tcase $a in */app) failed=1 ;; *) set -- \"$@\" \"$a\" ;; esac\ndone\n[ $# -lt 2 ] || "+mv+" \"$@\" || exit\n[ -z \"${failed:-}\" ] || { echo 'mv: No space left on device' >&2; exit 1; }\n"), 0o700)) //nolint:gosec // a program
	x.more(t, fmt.Sprintf("remote() { PATH='%s':$PATH sh -c \"$2\"; }\n", x.dir))
	rec = rebuild()
	require.Equal(t, operation.Failed, rec.Outcome)
	require.Contains(t, rec.Detail, "No space left on device")
	require.Equal(suite.Safety(t), []string{"stop.s3"}, x.done(), "a server was started without a part of the data")

	x.more(t, "")
	require.Equal(t, operation.Done, rebuild().Outcome)
	oneTopology(t, m, c, "s1")
}

// TestRebuildWrongDataDirectory has the script told another data directory than the
// server has: that of a server that runs is not deleted, and the old data does not pass for the copy.
func TestRebuildWrongDataDirectory(t *testing.T) {
	t.Parallel()
	c := rebuilt(t, 3)
	x := newSite(t, c)
	m := leader(t, configOf(c, x.rebuilding))
	w := writing(t, c, m)
	rebuild := func() operation.Record {
		reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
		return ended(t, m, reply.ID, 60*time.Second)
	}
	const soon = "remote() { sh -c 'sleep() { command sleep 0.05; }; '\"$2\"; }\n"
	x.more(t, fmt.Sprintf(soon+"datadir='%s'\n", dataOf(c.Primary())))
	rec := rebuild()
	require.Equal(t, operation.Failed, rec.Outcome)
	require.Contains(t, rec.Detail, "a server still uses "+dataOf(c.Primary()))
	require.Equal(t, []string{"stop.s3"}, x.done())

	other := filepath.Join(x.dir, "other")
	require.NoError(t, os.Mkdir(other, 0o700))
	x.more(t, fmt.Sprintf(soon+"datadir='%s'\n", other))
	rec = rebuild()
	require.Equal(suite.Safety(t), operation.Failed, rec.Outcome, "the old data passes for the copy")
	require.Contains(t, rec.Detail, "does not use "+other)

	// What the server is started with does not keep the script from ending.
	x.more(t, "start_server=\"sleep 20 >/dev/null 2>&1 & $start_server\"\n")
	doneWhole(t, m, rebuild().ID, c, w)
}

// TestRebuildNoticesHostThatIsGone has ssh ask whether the host is still there, whatever
// options are set: a copy from one without power would last until rebuild_timeout.
func TestRebuildNoticesHostThatIsGone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ssh"), []byte("#!/bin/sh\necho \"$@\" >&2\nexit 255\n"), 0o700)) //nolint:gosec // a program
	require.NoError(t, os.WriteFile(filepath.Join(dir, "conf"), []byte("ssh_options='-i key -o ServerAliveInterval=5'\n"), 0o600))
	cmd := exec.CommandContext(t.Context(), "../deploy/rebuild/mariadb-backup.sh", filepath.Join(dir, "conf"))
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "LOCKSTEP_OPERATION=1", "LOCKSTEP_TARGET=s3", "LOCKSTEP_TARGET_ADDRESS=10.0.0.3:3306",
		"LOCKSTEP_DONOR=s2", "LOCKSTEP_DONOR_ADDRESS=10.0.0.2:3306", "LOCKSTEP_DONOR_VERSION=10.11.6-MariaDB")
	out, err := cmd.CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "-i key -o ServerAliveInterval=5 -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=10 -- root@10.0.0.3")
}
