package bench

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

const checkRounds = 7

// configFlag names the configuration that prepare has written.
func (c *cluster) configFlag() string { return "--config=" + filepath.Join(c.dir, "lockstep.toml") }

// BenchmarkRolling restarts idle servers with lockstepctl rolling. own-s is the time of the command beside the restarts themselves.
func BenchmarkRolling(b *testing.B) {
	for _, servers := range []int{3, 5} {
		b.Run(fmt.Sprint("servers=", servers), func(b *testing.B) {
			b.Setenv("XDG_STATE_HOME", b.TempDir())
			c := served(b, servers)
			program, restarts := c.restarter(b)
			whole := measure(b, func() {
				c.ctl(b, "rolling", c.configFlag(), "--yes", "--require-restart", "--", "sh", "-c", program, c.dir)
			})
			require.Len(b, restarts, servers)
			var bare time.Duration
			for range servers {
				bare += <-restarts
			}
			c.awaitReady(b)
			whole.report(b, "rolling")
			b.ReportMetric(bare.Seconds(), "restarts-s")
			b.ReportMetric((whole.wall - bare).Seconds(), "own-s")
		})
	}
}

// restarter returns a shell program that has the benchmark restart a server, whose parent it is, and the time of each restart.
func (c *cluster) restarter(b *testing.B) (program string, restarts <-chan time.Duration) {
	pipe := func(name string) *os.File {
		path := filepath.Join(c.dir, name)
		require.NoError(b, syscall.Mkfifo(path, 0o600))
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		require.NoError(b, err)
		b.Cleanup(func() { _ = f.Close() })
		return f
	}
	requests, replies, times := bufio.NewScanner(pipe("requests")), pipe("replies"), make(chan time.Duration, len(c.Servers))
	go func() {
		for requests.Scan() {
			i := slices.IndexFunc(c.Servers, func(s *testdb.Server) bool { return s.Name() == requests.Text() })
			began, status := time.Now(), 0
			if err := c.Servers[i].Restart(b.Context()); err != nil {
				b.Error(err)
				status = 1
			}
			times <- time.Since(began)
			_, _ = fmt.Fprintln(replies, status)
		}
	}()
	return `cd "$0"; echo "$LOCKSTEP_SERVER" >requests; read status <replies; exit "$status"`, times
}

// BenchmarkCheck compares lockstepctl check on many tables with the same command on 10.
func BenchmarkCheck(b *testing.B) {
	for _, tables := range []int{500, 5000} {
		b.Run(fmt.Sprint("tables=", tables), func(b *testing.B) {
			c := served(b, 3)
			c.Primary().MustExec(b, "CREATE TABLE app.search (FTS_DOC_ID BIGINT UNSIGNED PRIMARY KEY)", "CREATE TABLE app.keyless (v INT)")
			require.NoError(b, c.WaitSync(b.Context()))
			few, many := c.timeCheck(b, 10), c.timeCheck(b, tables)
			few.report(b, "few")
			many.report(b, "many")
			b.ReportMetric(many.wall.Seconds()/few.wall.Seconds(), "ratio")
		})
	}
}

// timeCheck returns the median run.
func (c *cluster) timeCheck(b *testing.B, tables int) cost {
	for _, s := range c.Servers {
		s.MustExec(b, "SET sql_log_bin = 0", "DROP DATABASE IF EXISTS big", "SET sql_log_bin = 1")
		fill(b, s, tables, 0)
	}
	c.awaitReady(b)
	costs := make([]cost, checkRounds)
	for i := range costs {
		costs[i] = measure(b, func() {
			require.Contains(b, c.ctl(b, "check", c.configFlag(), "--timeout", "1m"), "app.search (column FTS_DOC_ID)")
		})
	}
	slices.SortFunc(costs, func(a, b cost) int { return int(a.wall - b.wall) })
	return costs[checkRounds/2]
}

// BenchmarkRecover makes the last of three servers writable, with lockstepctl recover and with the statements of a DBA.
// The size is the number of transactions in its relay log.
func BenchmarkRecover(b *testing.B) {
	for _, backlog := range []int{10, 10_000} {
		b.Run(fmt.Sprint("backlog=", backlog), func(b *testing.B) {
			command := timeRecovery(b, backlog, func(c *cluster, s *testdb.Server, _ string) {
				c.ctl(b, "recover", s.Name(), "--yes", c.configFlag())
			})
			byHand := timeRecovery(b, backlog, func(_ *cluster, s *testdb.Server, received string) {
				s.MustExec(b, "START REPLICA SQL_THREAD", "STOP REPLICA IO_THREAD")
				require.NoError(b, s.WaitGTID(b.Context(), received))
				s.MustExec(b, "STOP REPLICA", "RESET REPLICA ALL", "SET GLOBAL read_only = 0")
			})
			command.report(b, "recover")
			byHand.report(b, "by-hand")
			b.ReportMetric(command.wall.Seconds()/byHand.wall.Seconds(), "ratio")
		})
	}
}

// timeRecovery kills all of a new cluster but one replica, which has yet to apply some transactions, and times the work on that one.
func timeRecovery(b *testing.B, backlog int, work func(c *cluster, survivor *testdb.Server, received string)) cost {
	c := served(b, 3)
	primary, survivor := c.Primary(), c.Servers[2]
	primary.MustExec(b, "CREATE TABLE app.recovered (id INT AUTO_INCREMENT PRIMARY KEY)")
	require.NoError(b, c.WaitSync(b.Context()))
	c.daemon.Stop()
	c.daemon = nil
	require.NoError(b, c.Servers[1].Kill()) // from now on, each commit waits until the survivor has received it
	survivor.MustExec(b, "STOP REPLICA SQL_THREAD")
	primary.MustExec(b, slices.Repeat([]string{"INSERT INTO app.recovered () VALUES ()"}, backlog)...)
	received, err := primary.GTID(b.Context())
	require.NoError(b, err)
	require.NoError(b, primary.Kill())

	took := measure(b, func() { work(c, survivor, received) })
	require.Equal(b, fmt.Sprint(backlog, ",0"), survivor.MustQuery(b, "SELECT CONCAT(COUNT(*), ',', @@read_only + 0) FROM app.recovered"))
	require.NoError(b, survivor.Kill())
	return took
}
