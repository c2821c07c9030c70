package repair

import (
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// removeUnusedChannel removes a channel through which the primary would replicate from another member after a
// restart. An interrupted promotion leaves a stopped one to a server that is now its replica. A former primary
// that took over again after both servers crashed has one to a server that is down.
var removeUnusedChannel = &Rule{Name: "remove_unused_channel", Plan: func(in *Input) []Fix {
	p, primary := in.Current()
	if p == nil || !p.Writable() || in.Operating {
		return nil
	}
	for _, i := range in.Graph.Sources(primary) {
		link := topology.LinkTo(in.Servers, in.Graph, i, primary)
		stopped := link.IO == "No" && link.SQL == "No" && slices.Contains(in.Graph.Below(primary, true), i)
		sourceDown := link.IO != "Yes" && !in.Servers[i].Up() && in.Serving()
		failing := link.IO != "Yes" && link.IOErrno != 0 && in.Serving()
		unused := in.rejoins() && (stopped || sourceDown) || guardsAgainst(in, primary, i) && (sourceDown || failing)
		if unused && gtid.Backlog(link.Received, p.SlavePos) == 0 {
			d := dialect.Of(*p)
			return []Fix{{
				Call: in.afterStop(p, d.StopReplica(link.Name), d.ForgetSource(link.Name)), Retry: in.Timing.Settle,
				Log: Log{Event: "leftover_removed", Message: "an unused replication channel was removed from the primary"},
			}}
		}
	}
	return nil
}}

// guardsAgainst reports whether server i is a former primary that has not rejoined. A channel to it would acknowledge and
// apply the commits that its successor has given up, so a pause does not suspend the removal.
func guardsAgainst(in *Input, primary, i int) bool {
	rejoined := slices.Contains(in.Graph.Below(primary, false), i)
	return in.State.Replaced[in.Servers[i].Name] && !rejoined && (in.Policy.AutoFailover || in.guardsReplicas())
}
