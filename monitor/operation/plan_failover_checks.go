package operation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/topology"
)

// chooseSuccessor chooses the successor and its donor, and collects the refusals against them.
func (f *failoverPlanner) chooseSuccessor(candidates []candidate) succession {
	c, k, r := f.c, f.k, f.r
	s := selector{f.pl}.successor(candidates)
	// An operator who names a server gets no other one, and by force no catch-up either.
	overruled := r.To != "" && (c.Index(r.To) != s.to || (r.Force && s.to != s.donor))
	if s.to < 0 || overruled {
		if s = f.chooseWithoutCatchUp(candidates); s.to < 0 {
			return s
		}
	}
	s.optional = s.optional && r.To == ""
	f.checkReplicasAhead(candidates, s.donor)
	f.checkOthersAhead(s.donor)
	f.checkOutdatedPrimary(s.donor)
	f.checkLoopingPrimary(s.donor)
	f.checkDiscarded(s.donor)
	f.checkPurged(s.donor)
	if len(k.refusals) == 0 {
		f.pl.proveComplete(k, s.donor)
	}
	if why := c.Stale(s.donor); why != "" {
		k.doubt("stale", "start "+f.from.Name+" again, "+acceptLoss, "%s", why)
	}
	switch name := c.Servers[s.donor].Name; {
	case c.linkFrom(s.donor, c.Primary) == nil:
		k.refuse("not_a_replica", "", "%s does not replicate from %s", name, f.from.Name)
	case f.pl.crash == nil && f.pl.p.RelayLog == RelayLogAbort && c.backlog(s.donor) > 0: // this refusal ends by itself
		k.doubt("relay_log", `wait until it has applied them, or set relay_log = "wait"`,
			"%s has yet to apply %d transactions and relay_log is abort", name, c.backlog(s.donor))
	}
	return s
}

// chooseWithoutCatchUp chooses the named server, or else the most advanced eligible one.
func (f *failoverPlanner) chooseWithoutCatchUp(candidates []candidate) succession {
	ranking := selector{f.pl}.rank(candidates, unusable)
	name, reason := ranking.Best, ranking.Reason
	switch {
	case f.r.To != "" && f.r.To != name:
		name, reason = f.r.To, "named by an operator"
		f.checkNamed(ranking, name)
	case name == "":
		f.k.noCandidate(ranking, candidates)
	}
	i := f.c.Index(name)
	return succession{to: i, donor: i, reason: reason}
}

// checkNamed checks the operator's choice against the ranking.
func (f *failoverPlanner) checkNamed(ranking topology.Ranking, name string) {
	c, k := f.c, f.k
	for _, cand := range ranking.Candidates {
		if cand.Server != name {
			continue
		}
		i := c.Index(name)
		switch {
		case cand.Rejected == "" && ranking.Best != "" && c.isBehind(i, c.Index(ranking.Best)):
			k.doubt("behind", "name "+ranking.Best+", or override",
				"%s has received less than %s: promoting it loses transactions", name, ranking.Best)
		case cand.Rejected == "" && ranking.Best == "":
			k.doubt("diverged", "override, and lose what only others have", "%s: promoting %s loses transactions", ranking.Reason, name)
		case c.Servers[i].Rebuilding != "":
			k.rebuilding(c.Servers[i])
		case cand.Rejected != "" && !c.Servers[i].Up():
			k.refuse("target_down", "", "%s cannot be promoted: %s", name, cand.Rejected)
		case cand.Rejected != "":
			k.doubt("unfit", "name another server, or override", "%s should not be promoted: %s", name, cand.Rejected)
		}
		return
	}
	k.refuse("no_such_server", "name one of the replicas", "%s is not a server that could be promoted", name)
}

// checkReplicasAhead refuses while a replica that cannot be promoted, or does not answer, has more than server to.
func (f *failoverPlanner) checkReplicasAhead(candidates []candidate, to int) {
	c, k := f.c, f.k
	for _, j := range c.Graph.Below(c.Primary, false) {
		switch s := c.Servers[j]; {
		case !f.pl.behind(to, j) || f.pl.expendable(j, to):
		case !s.Up():
			k.doubt("replica_ahead_down", "bring "+s.Name+" back, "+acceptLoss,
				"%s, which does not answer (%s), has received more %s than %s has", s.Name, s.Evidence, f.origin(j), c.Servers[to].Name)
		case !k.lossy && k.refusals == nil:
			why := cmp.Or(candidates[j].fault.Text, "it does not replicate from "+f.from.Name)
			remedy := "fix that (see docs/runbooks/no-failover.md)"
			if link := c.linkFrom(j, c.Primary); link != nil && !link.UsesGTID && link.SQL == "Yes" && s.Unapplied(link) > 0 {
				remedy = fmt.Sprintf("wait until it has applied its relay log (%s, now at %s), which it would otherwise "+
					"discard, then fix that", link.Received, s.SlavePos)
			}
			k.doubt("replica_ahead", remedy+", and the failover continues; "+acceptLoss,
				"%s has received more %s than %s has, and cannot be promoted itself: %s", s.Name, f.origin(j), c.Servers[to].Name, why)
		}
	}
}

// origin says where replica j has its transactions from.
func (f *failoverPlanner) origin(j int) string {
	c, from := f.c, f.from
	if c.linkFrom(j, c.Primary) != nil {
		return "from " + from.Name
	}
	var relays []string
	for _, i := range c.Graph.Sources(j) {
		relays = append(relays, c.Servers[i].Name)
	}
	return fmt.Sprintf("from %s through %s", from.Name, strings.Join(relays, ", "))
}

// checkOthersAhead refuses while a server that does not replicate from the primary has more: there is, or was, another primary.
func (f *failoverPlanner) checkOthersAhead(to int) {
	c, from, name := f.c, f.from.Name, f.c.Servers[to].Name
	below := c.Graph.Below(c.Primary, false)
	for j, s := range c.Servers {
		if j == to || j == c.Primary || !s.Up() || s.SameAs != "" || s.Overruled || slices.Contains(below, j) {
			continue
		}
		if id := c.missingShared(j, to); id != "" {
			f.k.doubt("elsewhere_ahead", "bring "+from+" back, "+acceptLoss,
				"%s, which does not replicate from %s, has %s, which %s had too and %s lacks", s.Name, from, id, from, name)
		} else if more := c.missingReplicated(to, j); more != "" {
			f.k.doubt("elsewhere_ahead", "see which server it replicates from, and make that the primary",
				"%s, which does not replicate from %s, has replicated %s, which %s lacks", s.Name, from, more, name)
		}
	}
}

// checkOutdatedPrimary refuses while an outdated primary has replicated something that server to lacks: it may be acknowledged.
func (f *failoverPlanner) checkOutdatedPrimary(to int) {
	if f.from.Evidence != topology.Outdated {
		return
	}
	if more := f.c.missingReplicated(to, f.c.Primary); more != "" {
		f.k.doubt("diverged", "compare the two, promote the one whose data you want to keep, or override and lose what only "+f.from.Name+" has",
			"%s has replicated %s, which %s lacks, but lacks transactions that others have", f.from.Name, more, f.c.Servers[to].Name)
	}
}

// checkLoopingPrimary refuses while a primary in a crash loop has transactions that server to can still fetch.
func (f *failoverPlanner) checkLoopingPrimary(to int) {
	if f.from.Evidence != topology.CrashLoop {
		return
	}
	if id, name := f.c.lacking(to, f.from.BinlogPos), f.c.Servers[to].Name; id != "" {
		f.k.doubt("behind", "let "+name+" reconnect to "+f.from.Name+", "+acceptLoss,
			"%s answers again and has %s, which %s has not received yet", f.from.Name, id, name)
	}
}

// checkDiscarded refuses while a replica has discarded a transaction that server to lacks. MariaDB discards the relay
// log when both threads are stopped and started again.
func (f *failoverPlanner) checkDiscarded(to int) {
	for j, s := range f.c.Servers {
		if !s.Up() || f.c.discarded(j) == "" {
			continue
		}
		if id := f.c.missingReceived(to, s.Name); id != "" {
			f.k.doubt("thrown_away", "start "+f.from.Name+" again, which has it, "+acceptLoss,
				"%s had received %s from %s and has discarded it, and %s does not have it", s.Name, id, f.from.Name, f.c.Servers[to].Name)
		}
	}
}
