package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// lostCommit returns a cluster whose primary s1 has crashed and was replaced, and a commit that only s1 has. No client saw it succeed.
func lostCommit(t *testing.T) (*cluster, *write) {
	t.Helper()
	c := scripted(t, func(o *Options) { o.WriteEvery = time.Hour })
	old := c.servers[0]
	for _, replica := range c.servers[1:] {
		c.net.part(old.name, replica.name, time.Hour)
	}
	w := c.commitOn(old)
	c.crash(old, false, time.Hour)
	c.rest()
	require.NotSame(t, old, c.check.published)
	require.False(t, w.acked || c.check.published.stores(w))
	return c, w
}

// endRun heals the faults, and makes the checks at the end of a run.
func (c *cluster) endRun() Result {
	o := c.opt
	o.Length = c.w.now
	return c.play(Script{Options: o})
}

func TestLostWriteWithoutAnExemptionIsAViolation(t *testing.T) {
	t.Parallel()
	c, w := lostCommit(t)
	w.acked = true // behind the back of the check of P4
	r := c.endRun()
	require.NotNil(t, r.Violation)
	require.Equal(t, "P1", r.Violation.Rule)
	require.Contains(t, r.Violation.Text, "lacks "+w.gtid.String()+", which s1 confirmed, and no exemption applies")
}

func TestLostWriteIsCountedUnderItsExemption(t *testing.T) {
	t.Parallel()
	c, w := lostCommit(t)
	w.killed = true
	w.done(nil)
	r := c.endRun()
	require.Nil(t, r.Violation)
	require.Equal(t, map[string]int{p4KilledWait.String(): 1}, r.Stats.Lost)
}

func TestUnconfirmedWriteIsNoLoss(t *testing.T) {
	t.Parallel()
	c, _ := lostCommit(t)
	r := c.endRun()
	require.Nil(t, r.Violation)
	require.Empty(t, r.Stats.Lost)
}
