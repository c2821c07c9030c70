package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestSignalsWitnessAndCommitDelay lets one version follow the other's signal locks, and then inherit its witness and its
// commit delay. They share a cluster to save time.
func TestSignalsWitnessAndCommitDelay(t *testing.T) { withLatest(t, followAndTakeOver) }

func followAndTakeOver(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		c, config := newCluster(t, p.released)
		if c.Primary().MySQL() {
			t.Skip("root cannot log in over TCP to the MySQL servers of the tests")
		}
		c.Primary().MustExec(t, fmt.Sprintf(groupCommit, 3, 1200))

		// Without max_catch_up, the second daemon knows the operator's values only from the first one's row.
		first := order[0].Start(t, with(config, `monitor_name = "first"`, `max_catch_up = "3s"`))
		await(t, first, "the first daemon has the locks", func(v monitor.View) bool { return v.Monitor.Primary })
		second := order[1].Start(t, with(config, `monitor_name = "second"`))
		await(suite.Safety(t), second, "the second daemon follows", follows("s1"))
		awaitSignals(t, c.Servers[1])

		await(t, first, "it lists the second daemon", listsPeer("second", false))
		addWitness(t, order[1], first)
		for i, d := range []*binaries.Daemon{first, second} {
			await(t, d, "the daemon shows the witness", hasWitness)
			require.Contains(t, output(t, order[i].Ctl(), "server", "list", "--config", d.Config, "--timeout", "1m"), "witness = true")
		}

		stopDuringOverload(t, c, first)
		requireWitnessAndCommitDelay(t, c, second)
	})
}

// TestEarlierWitnessAndCommitDelay starts the working tree on the witness and the commit delay that a release has stored.
func TestEarlierWitnessAndCommitDelay(t *testing.T) {
	storedByEarlier(t, "0.5.0", inheritWitnessAndCommitDelay)
}

func inheritWitnessAndCommitDelay(t *testing.T, p pair) {
	c, config := newCluster(t, p.released)
	if c.Primary().MySQL() {
		t.Skip("root cannot log in over TCP to the MySQL servers of the tests")
	}
	c.Primary().MustExec(t, fmt.Sprintf(groupCommit, 3, 1200))
	first := p.released.Start(t, with(config, `max_catch_up = "3s"`))
	await(t, first, "the release leads", leads)
	addWitness(t, p.released, first)
	await(t, first, "the release shows the witness", hasWitness)
	stopDuringOverload(t, c, first)
	requireWitnessAndCommitDelay(t, c, p.current.Start(t, config))
}

const groupCommit = "SET GLOBAL binlog_commit_wait_count=%d, GLOBAL binlog_commit_wait_usec=%d"

// addWitness starts the server w4, and adds it with the lockstepctl of a tree.
func addWitness(t *testing.T, tree binaries.Tree, d *binaries.Daemon) {
	t.Helper()
	witness := testdb.New(t, testdb.Options{Name: "w4", ServerID: 4, NoAccounts: true})
	output(t, tree.Ctl(), "server", "add", "w4", "--witness", "--address", witness.Addr(),
		"-u", testdb.RootUser, "--no-defaults", "--password=", "--config", d.Config, "--timeout", "1m")
}

// stopDuringOverload stops a daemon, and leaves the commit delay as if the daemon had died during an overload.
func stopDuringOverload(t *testing.T, c *testdb.Cluster, d *binaries.Daemon) {
	t.Helper()
	for _, s := range c.Servers {
		awaitValue(t, s, "SELECT COUNT(*) FROM lockstep.state WHERE name = 'group commit'", "1")
	}
	d.Stop()
	c.Primary().MustExec(t, fmt.Sprintf(groupCommit, 99973, 4073))
}

// requireWitnessAndCommitDelay waits until a daemon has restored the operator's commit delay, and leads with the witness.
func requireWitnessAndCommitDelay(t *testing.T, c *testdb.Cluster, d *binaries.Daemon) {
	t.Helper()
	awaitValue(t, c.Primary(), "SELECT CONCAT(@@binlog_commit_wait_count, ' ', @@binlog_commit_wait_usec)", "3 1200")
	await(t, d, "it leads and keeps the witness", func(v monitor.View) bool { return leads(v) && hasWitness(v) })
}

// hasWitness holds if w4 is a witness, and the maintenance that a release has stored for it is not taken for an operator's.
func hasWitness(v monitor.View) bool {
	if !hasVoters("s1", "s2", "s3", "w4")(v) {
		return false
	}
	w := v.Servers[3]
	return slices.Contains(w.State, topology.LabelWitness) && !slices.Contains(w.State, topology.LabelMaintenance) &&
		len(w.Replication) == 0
}

// awaitSignals waits until the only follower finds the leader's heartbeat and all-clear. No view shows them, so it reads the
// follower's probes from the server's general log.
func awaitSignals(t *testing.T, s *testdb.Server) {
	t.Helper()
	s.MustExec(t, "SET GLOBAL log_output='TABLE', GLOBAL general_log=1")
	suite.Eventually(t, func(t testing.TB) bool {
		leader := s.MustQuery(t, "SELECT IS_USED_LOCK(?)", locks.DefaultServerLock)
		follower := s.MustQuery(t, `SELECT MAX(thread_id) FROM mysql.general_log
			WHERE user_host LIKE 'lockstep%' AND argument LIKE '%lockstep_h%' AND thread_id <> ?`, leader)
		var sent []string
		require.NoError(t, s.Root().SelectContext(t.Context(), &sent, "SELECT argument FROM mysql.general_log WHERE thread_id=?", follower))
		parts := strings.Split(strings.Join(sent, "\n"), "PROCESSLIST")
		allClear := captures(`IS_USED_LOCK\('(\w+)'\) AS c_holder`, parts[len(parts)-1]) // once in each probe
		require.GreaterOrEqual(t, len(allClear), 3, "with a heartbeat, consecutive probes do without the process list")
		require.Equal(t, leader, s.MustQuery(t, "SELECT IS_USED_LOCK(?)", allClear[0]), "the leader holds the all-clear")
		return true
	}, time.Minute, 400*time.Millisecond, "the follower finds the leader's signals")
	s.MustExec(t, "SET GLOBAL general_log=0")
}
