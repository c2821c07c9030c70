// A cluster as in production, whose primary's storage can stall.

package integration

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// The calls that a stall holds up. The second kind also stops temporary files.
const syncStall, writeStall = "sync", "write"

// loaded has two daemons with the timing of lockstepctl init, and clients that write through the port of each.
type loaded struct {
	*testdb.Cluster
	// daemon is the primary monitor.
	daemon   *binaries.Daemon
	writers  []*testdb.Writer
	stallDir string
}

// onLoadedClusters runs a test on both flavors. Other tests do not run beside it, because the timing is that of production.
func onLoadedClusters(t *testing.T, test func(t *testing.T, l *loaded)) {
	t.Helper()
	for name, version := range map[string]string{"MariaDB": "", "MySQL": testdb.MySQL} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, startLoaded(t, version))
		})
	}
}

func startLoaded(t *testing.T, version string) *loaded {
	t.Helper()
	l := &loaded{stallDir: t.TempDir()}
	library := filepath.Join(l.stallDir, "stall.so")
	runProgram(t, testdb.Program(t, "gcc", "gcc"), "-shared", "-fPIC", "-o", library, "testdata/stall.c")
	l.Cluster = preparedWith(t, 3, testdb.Options{Version: version, Backend: testdb.BackendProcess}, func(i int, o *testdb.Options) {
		if i == 0 { // in memory, MariaDB would map its redo log instead of writing to it
			o.Dir = filepath.Join("/var/tmp", "lockstep-stall-"+rand.Text())
			o.Prefix = []string{"env", "STALL_DIR=" + l.stallDir, "LD_PRELOAD=" + library}
		}
	})
	l.daemon = l.startDaemon(t, "first")
	l.await(t, "ready", func(v monitor.View) bool { return v.Readiness.Ready })
	l.startDaemon(t, "second")
	return l
}

// startDaemon also starts the clients of its write port, and returns when the daemon has been following for a while.
func (l *loaded) startDaemon(t *testing.T, name string) *binaries.Daemon {
	t.Helper()
	cfg, port := configOf(l.Cluster), testdb.FreeAddr(t)
	identity := fmt.Sprintf("[cluster.test]\nmonitor_name = %q\ncluster_id = %q\ncluster_key = %q\nsalvage_dir = %q\n",
		name, cfg.ClusterID, cfg.ClusterKey, t.TempDir())
	replaced := regexp.MustCompile(`(?m)^(cluster_id|cluster_key_file|salvage_dir|read_listen) .*\n`)
	text := replaced.ReplaceAllString(initText(t, cfg.Servers), "")
	d := binaries.Current(t).Start(t, strings.NewReplacer("[cluster.test]\n", identity, "127.0.0.1:4006", port).Replace(text))

	table := "app." + name
	l.Primary().MustExec(t, testdb.WriterTable(table))
	w := testdb.StartWriter(t.Context(), func() (string, bool) { return port, true },
		testdb.WriterOptions{Table: table, Clients: 4, Every: 20 * time.Millisecond, Timeout: time.Minute})
	t.Cleanup(func() { w.Stop() })
	require.NoError(t, w.WaitAcked(t.Context(), 1500))
	l.writers = append(l.writers, w)
	return d
}

func (l *loaded) view(t testing.TB) (v monitor.View) {
	t.Helper()
	body, err := l.daemon.Get(t.Context(), "/v1/clusters/test")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(body, &v))
	return v
}

func (l *loaded) await(t *testing.T, what string, ok func(monitor.View) bool) (v monitor.View) {
	t.Helper()
	suite.Eventually(t, func(t testing.TB) bool { v = l.view(t); return ok(v) }, time.Minute, 100*time.Millisecond, what)
	return v
}

// stall holds up the primary's storage until resume is called.
func (l *loaded) stall(t *testing.T, kind string) (resume func()) {
	t.Helper()
	marker := filepath.Join(l.stallDir, kind)
	require.NoError(t, os.WriteFile(marker, nil, 0o600))
	resume = func() { require.NoError(t, os.RemoveAll(marker)) }
	t.Cleanup(resume)
	return resume
}

// background runs statements as root on one connection to the primary. wait returns their error.
func (l *loaded) background(t *testing.T, statements ...string) (id uint64, wait func() error) {
	t.Helper()
	session, ended := mustConnect(t, l.Primary(), testdb.RootUser), make(chan error, 1)
	go func() {
		defer session.close()
		var err error
		for i := 0; i < len(statements) && err == nil; i++ {
			_, err = session.conn.ExecContext(t.Context(), statements[i])
		}
		ended <- err
	}()
	return session.id, func() error { return <-ended }
}

// awaitState returns when a connection to the primary shows a state that contains a text.
func (l *loaded) awaitState(t *testing.T, id uint64, state string) {
	t.Helper()
	query := fmt.Sprintf("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE ID=%d AND STATE LIKE '%%%s%%'", id, state)
	suite.Eventually(t, func(t testing.TB) bool { return l.Primary().MustQuery(t, query) == "1" }, time.Minute, 20*time.Millisecond, state)
}

func runProgram(t *testing.T, program string, args ...string) {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = &stderr
	err := cmd.Run()
	require.NoError(t, err, stderr.String())
}
