package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func probedCluster(t *testing.T, mySQL bool) *cluster {
	t.Helper()
	return scripted(t, func(o *Options) {
		o.MySQL, o.WriteProbe, o.Timeout, o.NetTimeout = mySQL, true, 2*time.Second, 15*time.Second
		o.WriteEvery, o.Layout.SilentDelay = 300*time.Millisecond, 3*time.Second
	})
}

func cutFromReplicas(c *cluster, p *server) {
	for _, s := range c.servers {
		c.net.part(p.name, s.name, c.w.now+time.Hour)
	}
}

func TestBusyPrimaryStays(t *testing.T) {
	t.Parallel()
	for _, mySQL := range []bool{false, true} {
		c := probedCluster(t, mySQL)
		for range 2 {
			c.commitLarge(c.leader(), 80*time.Second, 80*time.Second)
			for _, doing := range []string{"is writing a large commit", "is sending a large commit"} {
				c.pass(30 * time.Second)
				c.offered(t, c.servers[0], doing)
				require.False(t, c.ran(operation.Failover))
				c.replaceMonitors()
				c.pass(40 * time.Second)
				require.Contains(t, fmt.Sprint(c.leader().View().Faults), doing)
				for _, m := range c.monitors {
					require.NotContains(t, fmt.Sprint(m.View().Faults), "kill -9")
				}
				c.pass(10 * time.Second)
			}
			c.pass(10 * time.Second)
			require.Empty(t, c.leader().View().Faults)
			require.False(t, c.ran(operation.Failover))
		}
		require.Nil(t, c.w.failed)
	}
}

// Each failure strikes once as the commit begins, and at several instants after the commit has made progress.
func TestProgressEarnsNoTime(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	const probeTakes = 3 * time.Second
	hang := func(c *cluster, p *server) { p.hang(c.w.now + time.Hour) }
	for name, x := range map[string]struct {
		bulk
		fail func(*cluster, *server)
	}{
		"log hangs":                   {bulk{writing: time.Hour}, func(_ *cluster, p *server) { p.large.hung = true }},
		"log crawls":                  {bulk{writing: time.Hour}, func(_ *cluster, p *server) { p.large.crawls = true }},
		"storage hangs":               {bulk{writing: time.Hour}, hang},
		"storage hangs in a transfer": {bulk{sending: time.Hour}, hang},
		"cut off":                     {bulk{sending: time.Hour}, cutFromReplicas},
		"growth is hidden":            {bulk{writing: time.Hour}, func(_ *cluster, p *server) { p.large.hidden = true }},
	} {
		for _, mySQL := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", MySQL=", mySQL), func(t *testing.T) {
				outage := func(after time.Duration) time.Duration {
					c := probedCluster(t, mySQL)
					c.commitLarge(c.leader(), x.writing, x.sending)
					c.pass(after)
					began, p := c.w.now, c.servers[0]
					require.Same(t, p, c.check.published)
					x.fail(c, p)
					until(t, c, 20*time.Second, chunk, func() bool { return c.check.published != p })
					require.NotEqual(t, p.name, c.check.published.name)
					return c.w.now - began
				}
				atOnce := outage(chunk)
				for after := 20 * time.Second; after < 23*time.Second; after += time.Second {
					require.Less(t, outage(after), atOnce+probeTakes, "only the phase of the probe differs")
				}
			})
		}
	}
}

func TestFailoverAcceptsTheRelayLogThatItDiscarded(t *testing.T) {
	t.Parallel()
	for failure, fail := range map[string]func(*cluster, *server){
		"cut off": cutFromReplicas,
		"crash":   func(c *cluster, p *server) { c.crash(p, false, time.Hour) },
	} {
		for finisher, interrupt := range map[string]func(*cluster){
			"same monitor": func(*cluster) {},
			"secondary":    func(c *cluster) { c.kill(c.leader(), false) },
			"clean stop":   func(c *cluster) { c.halt(c.leader()) },
			"new monitor":  (*cluster).replaceMonitors,
		} {
			t.Run(failure+", "+finisher, func(t *testing.T) {
				c := probedCluster(t, false)
				p := c.servers[0]
				c.commitLarge(c.leader(), 0, time.Hour)
				c.pass(5 * time.Second)
				fail(c, p)
				discarded := func() bool {
					return slices.ContainsFunc(c.servers[1:], func(s *server) bool { return s.links[0].emptied })
				}
				until(t, c, time.Minute, time.Millisecond, discarded)
				require.True(t, discarded())
				interrupt(c)
				c.pass(time.Minute)
				require.NotEqual(t, p.name, c.check.published.name, c.leader().View().Operations.Pending)
				require.Nil(t, c.w.failed)
			})
		}
	}
}
