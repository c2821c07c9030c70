package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// TestWhoHadTheMajoritySendsUntilItNotices: the primary is cut off from all but the primary
// monitor and another one that follows it. The primary monitor's sessions on the other servers are
// killed, and it is cut off from those: a monitor that has not reached the primary for long has the
// majority at once. The one before goes on to send to the primary until it notices, and is cut off
// from it then, so that it cannot release its locks.
func TestWhoHadTheMajoritySendsUntilItNotices(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for _, x := range []struct{ interval, timeout, floor time.Duration }{
		{2 * time.Second, 3 * time.Second, 5 * time.Second}, {time.Second, time.Second / 4, 5 * time.Second}, {10 * time.Second, time.Second, 30 * time.Second}, {time.Second, time.Second, time.Second},
	} {
		for part := range 40 {
			c := calm(uint64(part+1), func(o *Options) {
				o.Interval, o.Timeout, o.Floor, o.Servers, o.FenceMinority = x.interval, x.timeout, x.floor, 3, false
			})
			c.w.run(settledIn(c.opt))
			old, leader := c.check.published, c.leader()
			next, witness := c.monitors[(leader.index+1)%3], c.monitors[(leader.index+2)%3]
			end := c.w.now + time.Hour
			cut := func(a, b string) { c.net.part(a, b, end) }
			cut(next.name, old.name)
			for _, s := range c.servers {
				if s != old {
					cut(s.name, old.name)
					cut(s.name, witness.name)
				}
			}
			c.freeze(witness, x.interval*time.Duration(part%20)/20) // it looks at another instant
			c.w.run(c.w.now + c.opt.timing().StaleAfter() + 2*x.interval)
			looked := leader.ticked
			until(t, c, x.interval+x.timeout, time.Millisecond, func() bool { return leader.ticked != looked })
			c.w.run(c.w.now + 5*time.Millisecond)
			for _, s := range c.servers {
				if s != old {
					cut(s.name, leader.name)
				}
			}
			c.endSessions(leader, old)
			c.w.run(c.w.now + 5*time.Millisecond)
			next.Wake()
			c.w.run(c.w.now + x.interval + x.timeout*time.Duration(part/20)/10)
			cut(leader.name, old.name)
			c.w.run(c.w.now + 3*c.opt.timing().StaleAfter() + 3*x.interval)
			require.Nil(t, c.w.failed, "interval %v, timeout %v, part %d", x.interval, x.timeout, part)
			require.NotSame(t, old, c.check.published)
			c.end()
		}
	}
}
