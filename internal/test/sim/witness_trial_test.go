package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWitnessIsTriedWithAWrite(t *testing.T) {
	t.Parallel()
	// stall loses the witness's writes, and leaves its probes alone.
	stall := func(c *cluster, lasts time.Duration) {
		for _, m := range c.monitors {
			m.conns[2].side.batch = slowness{c.w.now + lasts, time.Hour}
		}
	}
	notReady := func(c *cluster) bool {
		return c.leader().reports("state_not_kept") && !c.leader().View().Readiness.Ready
	}
	witness := []string{"witness"}
	eachPair(t, "a lasting stall", witness, unchanged, func(t *testing.T, c *cluster, _, _ *server) {
		stall(c, 80*time.Second)
		c.pass(80 * time.Second)
		require.True(t, notReady(c))
		c.pass(40 * time.Second)
		require.True(t, c.leader().View().Readiness.Ready && !c.leader().reports("state_not_kept"))
	})
	eachPair(t, "a short stall", witness, unchanged, func(t *testing.T, c *cluster, _, _ *server) {
		for range 3 { // one of them meets a trial
			stall(c, 25*time.Second)
			for range 70 {
				c.pass(time.Second)
				require.False(t, c.leader().reports("state_not_kept"))
			}
		}
	})
	eachPair(t, "an outdated finding prevents no failover", witness, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		stall(c, time.Hour)
		c.pass(80 * time.Second)
		require.True(t, notReady(c))
		stall(c, 0)
		s1.crash("crash")
		c.pass(20 * time.Second)
		c.requireAlone(t, s2)
	})
}
