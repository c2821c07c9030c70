package watch

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

// addExpected decides which labels of server i only show that it works as it was set up.
func (b *Builder) addExpected(v *view.ServerView, s *snapshot.Snapshot, i, primary int, now time.Duration) {
	if i == primary {
		return
	}
	delay := sumDelays(s.Servers, s.Graph, i, primary)
	v.DelayMS = delay.Milliseconds()
	if delay > 0 && slices.Contains(v.State, topology.LabelLagging) && !b.lag.Overdue(&s.Servers[i], delay+b.Config.LagLimit, now) {
		v.Expected = append(v.Expected, topology.LabelLagging)
	}
	usable := v.Unfit == "" && view.FactsOfServer(v).Barred.Code == ""
	drained := usable && slices.Contains(v.State, topology.LabelDrained)
	if drained && (b.Servers[i].Drain || b.Store.State().Overrides[v.Name].DrainExpected) {
		v.Expected = append(v.Expected, topology.LabelDrained)
	}
}

// sumDelays adds up the replication delays between the primary and server i.
func sumDelays(servers []topology.Server, g topology.Graph, i, primary int) (sum time.Duration) {
	delayed := func(r topology.Replication) bool { return r.Delay > 0 }
	if !slices.ContainsFunc(servers, func(s topology.Server) bool { return slices.ContainsFunc(s.Replication, delayed) }) {
		return 0
	}
	for seen := []int{primary}; !slices.Contains(seen, i); {
		sources := g.Sources(i)
		if len(sources) == 0 {
			if channels := servers[i].Replication; len(channels) == 1 { // the source of a standby
				sum += delayOf(&channels[0])
			}
			break
		}
		sum += delayOf(topology.LinkTo(servers, g, sources[0], i))
		seen, i = append(seen, i), sources[0]
	}
	return sum
}

func delayOf(r *topology.Replication) time.Duration {
	return time.Duration(min(r.Delay, 1<<30)) * time.Second
}
