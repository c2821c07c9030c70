package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/lockconn"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

func TestStalledStorageIsRevoked(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	const delay = 3 * time.Second
	for seed := uint64(1); seed <= 20; seed++ {
		c := calm(seed, func(o *Options) {
			o.Interval, o.Timeout, o.Chain, o.ReadOnly, o.WriteProbe = 2*time.Second, 3*time.Second, false, true, true
			if seed > 10 { // the timing of lockstepctl init
				o.Interval, o.Timeout = time.Second, 2*time.Second
			}
			o.Layout.SilentDelay = delay
		})
		c.w.run(settledIn(c.opt) + time.Duration(generator(seed, "when").Int64N(int64(c.opt.Interval))))
		old, leader := c.check.published, c.leader()
		old.hang(c.w.now + 5*time.Second)
		for range 400 {
			c.w.run(c.w.now + 50*time.Millisecond)
			require.NotNil(t, leader.View().Primary, "seed %d: the clients lose the primary in a short stall", seed)
		}
		require.Empty(t, leader.Operations(), "seed %d: a short stall", seed)

		old.hang(c.w.now + time.Minute)
		c.w.run(c.w.now + c.opt.Interval + 7*time.Second + lockconn.ReadLease(c.opt.timing()).Published)
		require.NotSame(t, old, c.check.published, "seed %d: %s", seed, leader.View().Operations.Pending)
		c.w.run(c.w.now + 2*time.Minute)
		require.Nil(t, c.w.failed, "seed %d", seed)
		c.end()
	}
}

func TestPrimaryWithoutItsReplicasIsRevoked(t *testing.T) {
	t.Parallel()
	const delay = 3 * time.Second
	for seed := uint64(1); seed <= 6; seed++ {
		c := calm(seed, func(o *Options) {
			o.Interval, o.Timeout, o.Chain, o.ReadOnly, o.WriteProbe = time.Second, 2*time.Second, false, true, true
			o.Layout.SilentDelay = delay
		})
		c.w.run(settledIn(c.opt) + time.Duration(generator(seed, "when").Int64N(int64(c.opt.Interval))))
		old, leader := c.check.published, c.leader()
		cut := func(d time.Duration) {
			for _, s := range c.servers {
				c.net.part(old.name, s.name, c.w.now+d)
			}
		}
		cut(delay - 100*time.Millisecond)
		c.w.run(c.w.now + 20*time.Second)
		require.Empty(t, leader.Operations(), "seed %d: an interruption shorter than the delay", seed)

		cut(time.Minute)
		c.w.run(c.w.now + 6500*time.Millisecond + lockconn.ReadLease(c.opt.timing()).Unreplaced)
		require.NotSame(t, old, c.check.published, "seed %d: %s", seed, leader.View().Operations.Pending)
		c.w.run(c.w.now + 70*time.Second)
		require.Nil(t, c.w.failed, "seed %d", seed)
		c.end()
	}
}
