package sim

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// crowdedStart is the fleet of a monitor that starts together with many others: no server answers in its first tick, and
// then some peers stay unread.
type crowdedStart struct {
	*instance
	unread *int
	rounds int
}

func (f *crowdedStart) Observe(ctx context.Context) ([]topology.Server, []locks.Row) {
	servers, rows := f.instance.Observe(ctx)
	if f.rounds++; f.rounds == 1 {
		for i := range servers {
			servers[i], rows[i] = topology.Server{Settings: servers[i].Settings}, locks.Row{Server: rows[i].Server}
		}
	}
	return servers, rows
}

func (f *crowdedStart) Rosters() []presence.Roster {
	rosters := f.instance.Rosters()
	if f.rounds == 1 {
		return make([]presence.Roster, len(rosters))
	}
	for i := range rosters {
		rosters[i].Unread, rosters[i].Incomplete = *f.unread, *f.unread > 0
	}
	return rosters
}

func TestMonitorWithUnreadPeersServesButIsNotReady(t *testing.T) {
	t.Parallel()
	c, unread := scripted(t, func(*Options) {}), 50
	c.configure = func(m *instance, _ *monitor.Config) []monitor.Option {
		return []monitor.Option{withFleet(&crowdedStart{instance: m, unread: &unread})}
	}
	c.replaceMonitors()
	c.pass(30 * c.opt.Interval)
	for _, m := range c.monitors {
		require.NotNil(t, m.View().Primary)
		require.False(t, m.View().Readiness.Ready)
	}
	unread = 0
	c.rest()
	for _, m := range c.monitors {
		require.True(t, m.View().Readiness.Ready, m.View().Readiness.Blockers)
	}
}
