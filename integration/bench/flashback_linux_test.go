package bench

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// BenchmarkFlashback compares the CPU time of undoing an UPDATE, until the cluster is ready, with that of the UPDATE on the primary.
func BenchmarkFlashback(b *testing.B) {
	for _, rows := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint("rows=", rows), func(b *testing.B) {
			c := replicating(b, 3)
			for _, s := range c.Servers {
				fill(b, s, 1, rows)
			}
			c.prepare(b)
			c.serve(b, c.config)
			s1 := c.Primary()
			const sum = "SELECT SUM(k) FROM big.t1"
			original := s1.MustQuery(b, sum)

			update := c.loseToFailover(b, "UPDATE big.t1 SET k = k + 1")
			require.NotEqual(b, original, s1.MustQuery(b, sum))
			cpu, began := c.servingCPU(b), time.Now()
			c.flashback(b, s1)
			c.ctl(b, "resume")
			c.ctl(b, "ack")
			c.awaitReady(b)
			flashback := cost{wall: time.Since(began), cpu: c.servingCPU(b) - cpu}
			require.Equal(b, original, s1.MustQuery(b, sum))

			update.report(b, "update")
			flashback.report(b, "flashback")
			b.ReportMetric(flashback.cpu.Seconds()/update.cpu.Seconds(), "ratio")
			b.ReportMetric(peakMB(b, c.daemon.Process.Pid), "daemon-MB")
		})
	}
}

// servingCPU is the CPU time of the daemon and the servers so far. It leaves out the commands, which an automatic flashback does not have.
func (c *cluster) servingCPU(b *testing.B) time.Duration {
	sum := processCPU(b, c.daemon.Process.Pid)
	for _, s := range c.Servers {
		sum += processCPU(b, s.Pid())
	}
	return sum
}

// loseToFailover commits a statement on s1 alone, has s1 replaced, and starts it again in a paused cluster.
// It returns what the statement cost on s1.
func (c *cluster) loseToFailover(b *testing.B, statement string) cost {
	s1 := c.Primary()
	c.ctl(b, "pause")
	for _, s := range c.Replicas() {
		s.MustExec(b, "STOP REPLICA IO_THREAD")
	}
	semiSync := "rpl_semi_sync_master_enabled"
	if s1.MySQL() {
		semiSync = "rpl_semi_sync_source_enabled"
	}
	s1.MustExec(b, "SET GLOBAL "+semiSync+" = 0")
	cpu, began := processCPU(b, s1.Pid()), time.Now()
	require.NoError(b, s1.Exec(b.Context(), statement))
	own := cost{wall: time.Since(began), cpu: processCPU(b, s1.Pid()) - cpu}

	require.NoError(b, s1.Stop(b.Context()))
	for _, s := range c.Replicas() {
		s.MustExec(b, "START REPLICA IO_THREAD")
	}
	c.ctl(b, "resume")
	for deadline := time.Now().Add(2 * time.Minute); !c.failedOver(b); time.Sleep(500 * time.Millisecond) {
		require.True(b, time.Now().Before(deadline), "no failover")
	}
	c.ctl(b, "pause")
	require.NoError(b, s1.Restart(b.Context()))
	return own
}

func (c *cluster) failedOver(b *testing.B) bool {
	return strings.Contains(c.ctl(b, "history"), " done ")
}

// flashback repeats the command while the monitor has yet to see or to inspect the server.
func (c *cluster) flashback(b *testing.B, s *testdb.Server) {
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Second) {
		r := binaries.Run(b, c.tree.Ctl(), "--server", c.daemon.URL, "flashback", s.Name(), "--yes")
		if r.Code == 0 {
			return
		}
		require.True(b, strings.Contains(r.Stderr, "is refused") && time.Now().Before(deadline), "%s%s", r.Stdout, r.Stderr)
	}
}
