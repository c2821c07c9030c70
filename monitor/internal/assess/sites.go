package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// siteLosses is empty for a single site. blockers are those that apply to any failover.
func siteLosses(in *Input, blockers []readiness.Blocker) []readiness.SiteLoss {
	var sites []string
	for i := range in.Sight.Servers {
		sites = append(sites, in.Sight.Servers[i].Site)
	}
	out := []readiness.SiteLoss{}
	if sites = slices.Compact(slices.Sorted(slices.Values(sites))); len(sites) < 2 || !in.primary().Up() {
		return out
	}
	for _, site := range sites {
		var l readiness.SiteLoss
		switch t := tallyWithoutSite(in, site); {
		case t.Free < t.Needed:
			l = readiness.SiteLoss{Outcome: readiness.OutcomeStop, Remedy: majorityRemedy(in, site, t),
				Text: fmt.Sprintf("writes stop, because %d of %d votes are left and a majority needs %d", t.Free, t.Total, t.Needed)}
		case site == in.primary().Site:
			l = lossOfPrimarySite(in, blockers)
		default:
			l = lossOfOtherSite(in, site)
		}
		l.Site = site
		out = append(out, l)
	}
	return out
}

// majorityRemedy blames the layout only if the servers that are down in other sites would not complete the majority.
func majorityRemedy(in *Input, site string, t election.Tally) string {
	var down []string
	for i, s := range in.Voters {
		if in.Sight.Servers[i].Site != site && s.Votes > 0 && !s.Row.Answered {
			down, t.Free = append(down, s.Name), t.Free+s.Votes
		}
	}
	if t.Free >= t.Needed {
		return "start " + strings.Join(down, " and ") + ", or repair the network"
	}
	return "place fewer than half of the voting servers in each site (docs/setup/layouts.md)"
}

func tallyWithoutSite(in *Input, site string) election.Tally {
	voters, last := slices.Clone(in.Voters), ""
	for i := range voters {
		if in.Sight.Servers[i].Site == site {
			voters[i].Row, voters[i].Full, last = locks.Row{}, false, voters[i].Name
		}
	}
	return election.TallyWithout(in.Sight.Mode, voters, last)
}

func lossOfPrimarySite(in *Input, blockers []readiness.Blocker) readiness.SiteLoss {
	s, p := in.Sight, in.primary()
	if in.NoSpareMonitor && s.Leader.BesidePrimary {
		return readiness.SiteLoss{Outcome: readiness.OutcomeWait, Remedy: "run lockstepd in another site too",
			Text: "writes wait for an operator, because no other monitor is seen that could take over from the one in that site"}
	}
	below := s.Graph.Below(s.Primary, false)
	for i := range s.Servers {
		n := &s.Servers[i]
		// With the key, a failover awaits any absent server that has a source, unless the epoch leaves it out.
		awaited := slices.Contains(below, i) || s.Policy.CrossSiteSemiSync && i != s.Primary && len(n.Replication) > 0
		if awaited && n.Site == p.Site && n.Up() && n.SameAs == "" && (!s.Gaps[n.Name].Quiet || !in.EpochKept) {
			return readiness.SiteLoss{Outcome: readiness.OutcomeWait, Remedy: neighborRemedy(in, i),
				Text: "the failover may wait for an operator, because " + n.Name + " may be the only replica with the last commits of " + p.Name}
		}
	}
	f := planning.ForecastSiteLoss(s)
	for _, o := range f.Obstacles {
		blockers = append(slices.Clip(blockers), blocker(o.Server, o.Fault))
	}
	if i := slices.IndexFunc(blockers, func(b readiness.Blocker) bool { return !report.IsUnverifiable(b.Code) }); i >= 0 {
		return readiness.SiteLoss{Outcome: readiness.OutcomeWait, Text: "writes may wait for an operator: " + blockers[i].Text,
			Remedy: blockers[i].Remedy}
	}
	if len(blockers) > 0 {
		return readiness.SiteLoss{Outcome: readiness.OutcomeUnknown, Text: "the failover cannot be verified: " + blockers[0].Text,
			Remedy: blockers[0].Remedy}
	}
	return readiness.SiteLoss{Outcome: readiness.OutcomeFailover, Successor: f.Successor, Text: f.Successor + " is promoted"}
}

// neighborRemedy says how replica i, in the primary's site, can be proven not to acknowledge.
func neighborRemedy(in *Input, i int) string {
	s, p := &in.Sight, in.primary()
	n := &s.Servers[i]
	switch {
	case !s.Policy.CrossSiteSemiSync:
		return "set cross_site_semi_sync = true (docs/setup/layouts.md)"
	case p.SemiSync.Weakness() != "":
		return "set up lossless semi-sync with lockstepctl prepare"
	case topology.LinkTo(s.Servers, s.Graph, s.Primary, i) == nil:
		return "make " + n.Name + " a direct replica of " + p.Name
	case in.Startups[n.Name].Off && !in.Startups[n.Name].Quiet(n):
		return "wait a few seconds, until the primary monitor has checked how " + n.Name + " has restarted; if this lasts, run lockstepctl prepare"
	case !in.Startups[n.Name].Quiet(n):
		return fmt.Sprintf("%s is not known to start with rpl_semi_sync_%s_enabled=OFF: run lockstepctl prepare, install its drop-in "+
			"there, and restart %[1]s", n.Name, n.SemiSync.ReplicaWord())
	case evidence.MayAcknowledge(n):
		return n.Name + " stops acknowledging once a replica in another site does, unless it is in maintenance or has several channels"
	}
	return "wait a few seconds, until the primary monitor has recorded in the state table that " + n.Name + " does not acknowledge"
}

func lossOfOtherSite(in *Input, site string) readiness.SiteLoss {
	s, p := in.Sight, in.primary()
	s.Servers = slices.Clone(s.Servers)
	for i := range s.Servers {
		if s.Servers[i].Site == site {
			s.Servers[i].Evidence = topology.TimedOut
		}
	}
	need, have := p.SemiSync.Acknowledgements(), len(topology.Acknowledgers(s.Servers, s.Graph, s.Primary))
	remedy := "turn semi-sync on in a replica outside that site"
	if rule := s.Policy.Acknowledgers(s.Servers); rule.CrossSite {
		have = need - rule.Current(s.Servers, s.Graph, s.Primary, need).Missing
		remedy = `add or repair a replica in a third site, or set no_acknowledger = "async"`
	}
	if p.SemiSync.Blocks() && have < need {
		return readiness.SiteLoss{Outcome: readiness.OutcomeWait, Remedy: remedy,
			Text: "commits on " + p.Name + " wait, because too few replicas are left to acknowledge them"}
	}
	return readiness.SiteLoss{Outcome: readiness.OutcomeContinue, Text: p.Name + " stays the primary"}
}
