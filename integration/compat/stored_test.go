package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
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

// listsPeer is true of a view that has decoded the announcement of another daemon.
func listsPeer(name string, primary bool) func(monitor.View) bool {
	return func(v monitor.View) bool {
		return slices.ContainsFunc(v.Monitors, func(p monitor.PeerView) bool {
			return p.Name == name && p.Primary == primary && p.Announced && p.Operates && p.AutoFailover && p.AutoRejoin && p.Version != ""
		})
	}
}

// moves returns the history without the rejoins, newest first.
func moves(t testing.TB, tree binaries.Tree, source ...string) (lines []string) {
	t.Helper()
	var history []operation.Record
	printed := output(t, tree.Ctl(), append(source, "history", "-o", "json", "--timeout", "1m")...)
	require.NoError(t, json.Unmarshal([]byte(printed), &history))
	for _, r := range history {
		if r.Kind != operation.Rejoin {
			lines = append(lines, fmt.Sprint(r.Kind, " ", r.Outcome, " on ", r.Monitor, ": ", r.ID, r.From, r.To, len(r.Steps)))
		}
	}
	return lines
}

// requireSameHistory requires that both daemons, and both versions of lockstepctl without a daemon, show the
// failover that the first daemon has stored and the switchover that the second has.
func requireSameHistory(t *testing.T, trees [2]binaries.Tree, daemons [2]*binaries.Daemon) {
	t.Helper()
	var seen [][]string
	suite.Eventually(t, func(t testing.TB) bool {
		seen = nil
		for i, tree := range trees {
			seen = append(seen, moves(t, tree, "--server", daemons[i].URL), moves(t, tree, "--direct", "--config", daemons[i].Config))
		}
		require.True(t, len(seen[0]) == 2 && len(slices.CompactFunc(slices.Clone(seen), slices.Equal)) == 1, "%q", seen)
		return true
	}, time.Minute, 200*time.Millisecond, "the histories agree")
	require.Contains(t, seen[0][0], "switchover done on second")
	require.Contains(t, seen[0][1], "failover done on first")
}

// TestEarlierStateAndHistory starts the working tree on the state table and the history that a release has left after a failover.
func TestEarlierStateAndHistory(t *testing.T) { storedByEarlier(t, "0.1.0", inheritStateAndHistory) }

func inheritStateAndHistory(t *testing.T, p pair) {
	c, config := newCluster(t, p.released)
	ctl := func(tree binaries.Tree, d *binaries.Daemon, commands ...string) {
		t.Helper()
		for _, command := range commands {
			output(t, tree.Ctl(), append(strings.Fields(command), "--server", d.URL, "--timeout", "1m")...)
		}
	}
	first := p.released.Start(t, with(config, `monitor_name = "first"`))
	ctl(p.released, first, "wait healthy --cluster main")
	await(t, first, "the release leads", leads)
	require.NoError(t, c.Primary().Kill())
	before := await(t, first, "the failover ends", func(v monitor.View) bool {
		return leads(v) && v.Primary.Name != "s1" && v.Operations.Running == nil
	})
	require.NoError(t, c.Primary().Restart(t.Context(), "--read-only"))
	ctl(p.released, first, "wait replica s1", "promotion set s1 prefer", "maintenance set s1", "call pause")
	awaitRow(t, "pause", "true", c.Replicas()...)
	history := moves(t, p.released, "--server", first.URL)
	first.Stop()

	second := p.current.Start(t, with(config, `monitor_name = "second"`))
	after := await(t, second, "the working tree leads", leads)
	require.Equal(suite.Safety(t), before.Primary.Name, after.Primary.Name)
	require.True(t, hasState(true)(after), "the state was lost")
	if p.since("0.2.0") { // the first release with a history table
		require.Len(t, history, 1)
		require.Equal(t, history, moves(t, p.current, "--direct", "--config", second.Config))
	}
	ctl(p.current, second, "maintenance clear s1", "resume", "ack")
	await(t, second, "it changes the release's rows", hasState(false))
	ctl(p.current, second, "switchover s1 --yes")
}

// TestSalvageFiles lets each version save the same transaction into one directory, the release first.
func TestSalvageFiles(t *testing.T) { storedSince(t, "0.2.0", compareSalvageFiles) }

func compareSalvageFiles(t *testing.T, p pair) {
	dir := t.TempDir()
	released := salvage(t, p, p.released, dir)
	before := readFile(t, released)
	current := salvage(t, p, p.current, dir)
	require.Equal(suite.Safety(t), before, readFile(t, released))
	for _, file := range []string{released, current} {
		require.Regexp(t, `^main-s1-\d{8}T\d{6}Z-\d+\.binlog$`, filepath.Base(file))
		info, err := os.Stat(file)
		require.NoError(t, err)
		require.Equal(t, os.FileMode(0o600), info.Mode())
		decoded := output(suite.Safety(t), "mariadb-binlog", "--no-defaults", "--verify-binlog-checksum", "--verbose", file)
		require.Equal(suite.Safety(t), []string{"2"}, captures(`(?m)^### +@1=(\d+)`, decoded))
	}
}

// salvage replaces a primary that has one row more than its replicas, and returns the file in which the daemon saves it.
func salvage(t *testing.T, p pair, tree binaries.Tree, dir string) string {
	t.Helper()
	earlier, err := filepath.Glob(filepath.Join(dir, "*.binlog"))
	require.NoError(t, err)
	c, config := newCluster(t, p.released)
	c.Primary().MustExec(t, semiSyncOff)
	d := tree.Start(t, with(config, `quorum = "majority_of_running"`, "auto_rebuild = true", `rebuild_command = ["/bin/false"]`,
		fmt.Sprintf("salvage_dir = %q", dir)))
	defer d.Stop()
	strandRow(t, c, tree, d)
	require.NoError(t, c.Primary().Restart(t.Context(), "--read-only"))
	var saved []string
	await(suite.Safety(t), d, "it saves the row", func(v monitor.View) bool {
		// A file that the monitor has not named yet may belong to an inspection, which removes it again.
		named := fmt.Sprint(v.Faults) + output(t, tree.Ctl(), "history", "-o", "json", "--server", d.URL)
		saved, err = filepath.Glob(filepath.Join(dir, "*.binlog"))
		require.NoError(t, err)
		saved = slices.DeleteFunc(saved, func(file string) bool { return slices.Contains(earlier, file) || !strings.Contains(named, file) })
		return len(saved) > 0
	})
	return saved[0]
}

const semiSyncOff = "SET GLOBAL rpl_semi_sync_master_enabled=0"

// strandRow commits row 2 on s1 alone, stops s1, and returns the server that the daemon promotes. Semi-sync must be off.
func strandRow(t *testing.T, c *testdb.Cluster, tree binaries.Tree, d *binaries.Daemon) *testdb.Server {
	t.Helper()
	s1 := c.Primary()
	await(t, d, "it leads", leads)
	output(t, tree.Ctl(), "call", "pause", "--server", d.URL, "--timeout", "1m")
	s1.MustExec(t, "INSERT INTO app.writes (id) VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	for _, s := range c.Replicas() {
		s.MustExec(t, "STOP REPLICA IO_THREAD")
	}
	s1.MustExec(t, "INSERT INTO app.writes (id) VALUES (2)")
	require.NoError(t, s1.Stop(t.Context()))
	for _, s := range c.Replicas() {
		s.MustExec(t, "START REPLICA IO_THREAD")
	}
	output(t, tree.Ctl(), "call", "resume", "--server", d.URL, "--timeout", "1m")
	v := await(t, d, "it fails over", func(v monitor.View) bool { return leads(v) && v.Primary.Name != "s1" && v.Operations.Running == nil })
	return c.Servers[slices.IndexFunc(c.Servers, func(s *testdb.Server) bool { return s.Name() == v.Primary.Name })]
}
