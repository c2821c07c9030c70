package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/lockconn"
)

// onMariaDB11 has the recommended timing, and a slave_net_timeout in its my.cnf.
func onMariaDB11(t *testing.T, timeout time.Duration) *cluster {
	return scripted(t, func(o *Options) {
		*o = o.afterPrepare()
		o.Newer, o.NetTimeout, o.Timeout, o.Layout.SilentDelay = true, timeout, 2*time.Second, 3*time.Second
	})
}

// replacedAfter turns the primary's host off, and returns when the next primary is published.
func (c *cluster) replacedAfter(t *testing.T) time.Duration {
	old, began := c.check.published, c.w.now
	c.turnOff(old, time.Minute)
	until(t, c, time.Minute, 10*time.Millisecond, func() bool { return c.check.published != old })
	return c.w.now - began
}

func TestHostLossWaitsForNoConnectionAttempt(t *testing.T) {
	t.Parallel()
	c := onMariaDB11(t, attach.LongNetTimeout)
	c.kill(c.leader(), true)
	require.Less(t, c.replacedAfter(t), 6500*time.Millisecond)
}

func TestRepointedReplicasConnectWithTheLongTimeout(t *testing.T) {
	t.Parallel()
	c := onMariaDB11(t, 4*time.Second)
	require.Less(t, c.replacedAfter(t), 4500*time.Millisecond+lockconn.ReadLease(c.opt.timing()).Unreplaced)
	c.pass(2 * time.Minute)
	for _, s := range c.servers {
		if s != c.check.published {
			require.Equal(t, []time.Duration{attach.LongNetTimeout, 4 * time.Second},
				[]time.Duration{s.links[0].timeout, s.netTimeout()}, s.name)
		}
	}
}

func TestConnectionAttemptAfterACloseIsShort(t *testing.T) {
	t.Parallel()
	c := onMariaDB11(t, attach.LongNetTimeout)
	for _, s := range c.servers[1:] {
		s.links[0].begin()
	}
	require.Less(t, c.replacedAfter(t), 5500*time.Millisecond)
}

func TestEveryMonitorForecastsTheSameOutage(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Monitors, o.Timeout = 3, 2*time.Second })
	forecasts := func(want time.Duration) {
		for _, m := range c.monitors {
			if !m.gone {
				require.Equal(t, want.Milliseconds(), m.View().Readiness.CrashOutageMS, m.name)
			}
		}
	}
	const delay, roundTrip = 500 * time.Millisecond, 40 * time.Millisecond
	forecasts(delay)
	c.net.oneWay = roundTrip / 2
	c.pass(time.Minute)
	forecasts(delay + lockconn.FailoverRoundTrips*roundTrip)

	c.kill(c.leader(), true)
	c.pass(c.opt.timing().WaitTimeout + 4500*time.Millisecond)
	forecasts(c.opt.timing().Settle + lockconn.FailoverRoundTrips*roundTrip)
}
