package compat

import (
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
	"github.com/lockstep-ha/lockstep/topology"
)

// TestFlashbackMarks kills a daemon in the middle of a flashback, which the other version has to finish.
func TestFlashbackMarks(t *testing.T) { storedSince(t, "0.3.0", resumeFlashback) }

func resumeFlashback(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		c, config := newCluster(t, p.released, "--flashback")
		config = with(config, fmt.Sprintf("salvage_dir = %q", t.TempDir()))
		s1 := c.Primary()
		s1.MustExec(t, semiSyncOff)
		first := order[0].Start(t, config)
		primary := strandRow(t, c, order[0], first)
		require.NoError(t, s1.Restart(t.Context(), "--read-only", "--sync-binlog=1", "--innodb-flush-log-at-trx-commit=3"))
		await(t, first, "s1 is back", func(v monitor.View) bool {
			return leads(v) && slices.Contains(v.Servers[0].State, topology.LabelRunning)
		})

		// The flashback ends by comparing row 2 with the primary's table, which this lock keeps from being read.
		obstacle, err := primary.Root().Conn(t.Context())
		require.NoError(t, err)
		defer func() { _ = obstacle.Close() }()
		_, err = obstacle.ExecContext(t.Context(), "LOCK TABLES app.writes WRITE")
		require.NoError(t, err)

		output(t, order[0].Ctl(), "call", "flashback", "s1", "--yes", "--wait=false", "--server", first.URL, "--timeout", "1m")
		awaitValue(t, primary, `SELECT COUNT(*) FROM lockstep.state WHERE value LIKE '%"stage":"comparing"%'`, "1")
		if p.isLatest() {
			secondary := order[1].Start(t, config)
			requireReport(t, first, secondary, sameRebuild)
			secondary.Stop()
		}
		require.NoError(t, first.Process.Kill())

		second := order[1].Start(t, config)
		await(suite.Safety(t), second, "the other version keeps s1 out of use", func(v monitor.View) bool {
			return len(v.Operations.Rebuilding) == 1
		})
		_, err = obstacle.ExecContext(t.Context(), "UNLOCK TABLES")
		require.NoError(t, err)
		await(t, second, "it finishes the flashback", func(v monitor.View) bool { return leads(v) && len(v.Operations.Rebuilding) == 0 })
		output(t, order[1].Ctl(), "wait", "replica", "s1", "--server", second.URL, "--timeout", "1m")
		require.Equal(suite.Safety(t), "1", s1.MustQuery(t, "SELECT GROUP_CONCAT(id) FROM app.writes"))
	})
}

// TestRollingProgress lets the lockstepctl of one version continue the run that the other has left at its second server.
func TestRollingProgress(t *testing.T) { storedSince(t, "0.3.0", resumeRolling) }

func resumeRolling(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		c, config := newCluster(t, p.released)
		d, dir := order[0].Start(t, config), t.TempDir()
		output(t, order[0].Ctl(), "wait", "healthy", "--cluster", "main", "--server", d.URL, "--timeout", "1m")
		const failsSecond = `echo $LOCKSTEP_SERVER >>"$0"; [ $(wc -l <"$0") != 2 ] && touch "$REQUESTS/$LOCKSTEP_SERVER"`
		roll := func(tree binaries.Tree) binaries.Result {
			requests := t.TempDir()
			// From 0.4.0 on, a run waits two minutes for each server that does not restart.
			if p.since("0.4.0") || tree == p.current {
				stop := restartOnRequest(t, c, requests)
				defer stop()
			}
			return binaries.Run(t, "env", "XDG_STATE_HOME="+dir, "REQUESTS="+requests, tree.Ctl(), "rolling", "--yes",
				"--server", d.URL, "--timeout", "1m", "--", "sh", "-c", failsSecond, filepath.Join(dir, "visited"))
		}
		require.NotZero(t, roll(order[0]).Code)
		if !p.isLatest() {
			d.Stop()
			d = order[1].Start(t, config)
			output(t, order[1].Ctl(), "wait", "primary-monitor", "--cluster", "main", "--server", d.URL, "--timeout", "1m")
		}
		r := roll(order[1])
		require.Zero(t, r.Code, r.Stdout+r.Stderr)
		require.Equal(t, []string{"s2", "s3", "s3", "s1"}, strings.Fields(readFile(t, dir, "visited")))
	})
}

// restartOnRequest restarts a server whenever a file with its name appears in dir.
func restartOnRequest(t *testing.T, c *testdb.Cluster, dir string) (stop func()) {
	quit := make(chan struct{})
	go func() {
		for {
			select {
			case <-quit:
				return
			case <-time.After(50 * time.Millisecond):
			}
			for _, s := range c.Servers {
				if os.Remove(filepath.Join(dir, s.Name())) != nil {
					continue
				}
				if err := s.Restart(t.Context(), "--read-only"); err != nil {
					t.Error(err)
				}
			}
		}
	}()
	return func() { quit <- struct{}{} }
}
