package planning

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// chooseSuccessor chooses the successor and its donor, and collects the refusals against them.
func (f *failoverPlanner) chooseSuccessor(candidates []candidate) succession {
	return f.checkSuccessor(f.reachableSuccessor(selector{f.pl}.successor(candidates), candidates), candidates)
}

// checkSuccessor returns the server that an operator has named, or else the best one, and adds the objections to it.
func (f *failoverPlanner) checkSuccessor(s succession, candidates []candidate) succession {
	c, k, r := f.c, f.k, f.r
	// An operator who names a server gets no other one, and by force no catch-up either.
	overruled := r.To != "" && (c.Index(r.To) != s.to || (r.Force && s.to != s.donor))
	if s.to < 0 || overruled {
		if s = f.chooseWithoutCatchUp(candidates); s.to < 0 {
			return s
		}
	}
	s.optional = s.optional && r.To == ""
	for _, reason := range f.pl.facts().MayLead(s.donor) {
		if reason.Code == evidence.CodeReplicaAhead {
			if k.lossy || k.refusals != nil {
				continue // the operator has named a server that is behind, or one such replica is reported already
			}
			reason = f.explainAhead(reason, candidates[c.Index(reason.Server)].fault, s.donor)
		}
		k.object(reason)
	}
	k.object(f.pl.facts().WouldReuse(s.to, s.donor)...)
	k.object(f.pl.facts().MaySupersede(s.donor, c.RecordedPrimary)...)
	f.checkPurged(s.donor)
	if why := c.Stale(s.donor); why != "" {
		k.doubt("stale", "start "+f.from.Name+" again", "%s", why)
	}
	switch name := c.Servers[s.donor].Name; {
	case c.linkFrom(s.donor, c.Primary) == nil:
		k.refuse("not_a_replica", "", "%s does not replicate from %s", name, f.from.Name)
	case f.pl.crash == nil && f.pl.p.RelayLog == operation.RelayLogAbort && c.backlog(s.donor) > 0: // this refusal ends by itself
		k.doubt("relay_log", `wait until it has applied them, or set relay_log = "wait"`,
			"%s has yet to apply %d transactions and relay_log is abort", name, c.backlog(s.donor))
	}
	return s
}

// explainAhead adds why the replica that has more than the donor is not promoted in its place.
func (f *failoverPlanner) explainAhead(reason evidence.Reason, fault topology.Fault, donor int) evidence.Reason {
	j := f.c.Index(reason.Server)
	if fault.Code == "" && f.c.linkFrom(j, f.c.Primary) != nil && f.c.Facts().Behind(j, donor) {
		reason.Text = reason.Server + " and " + f.c.Servers[donor].Name + " each have transactions that the other lacks"
		if f.c.Facts().Forked(j, donor) {
			reason.Text += "; " + reason.Server + " lacks the last writes of " + f.from.Name
		}
		reason.Remedy = "compare the two and promote the one whose data you want to keep"
		return reason
	}
	reason.Text += ": " + cmp.Or(fault.Text, "it does not replicate from "+f.from.Name)
	return reason
}

// chooseWithoutCatchUp chooses the named server, or else the most advanced eligible one.
func (f *failoverPlanner) chooseWithoutCatchUp(candidates []candidate) succession {
	ranking := selector{f.pl}.rank(candidates, unusable)
	if continuing := (selector{f.pl}).rank(f.withoutForks(candidates), unusable); continuing.Best != "" {
		ranking.Best, ranking.Reason = continuing.Best, continuing.Reason
	}
	name, reason := ranking.Best, ranking.Reason
	eligible := slices.DeleteFunc(f.c.Graph.Replicas(f.c.Primary, false), func(i int) bool { return candidates[i].grade == ineligible })
	switch {
	case f.r.To == "" && name != "" && f.undecided(eligible, f.c.Index(name)):
		name = ""
		f.k.refuse("diverged",
			"start "+f.from.Name+" again; or compare the replicas, and name the one to keep: lockstepctl failover SERVER --force",
			"the replicas have different histories, and it is not known which has the last writes of %s: %s",
			f.from.Name, f.holdings(eligible))
	case f.r.To != "" && f.r.To != name:
		name, reason = f.r.To, "named by an operator"
		f.checkNamed(ranking, name)
	case name == "" && f.refuseForRival():
	case name == "":
		if len(eligible) > 1 { // none of them has all transactions
			ranking.Reason += " (" + f.holdings(eligible) + ")"
		}
		f.k.noCandidate(ranking, candidates, cmp.Or(f.wayWithoutGTIDs(), f.wayWithoutMarked()))
	}
	i := f.c.Index(name)
	return succession{to: i, donor: i, reason: reason}
}

// wayWithoutMarked is the remedy for a primary that has lost transactions, if every server that could replace it has an unfinished
// flashback or rebuild; otherwise "". Neither operation can end without a primary, so waiting would not help.
func (f *failoverPlanner) wayWithoutMarked() string {
	var marked []string
	for i := range f.c.Servers {
		switch s := &f.c.Servers[i]; {
		case i == f.c.Primary:
		case s.Rebuilding != "":
			marked = append(marked, s.Name)
		case !s.Witness && !acks.Partial(&f.from, s):
			return ""
		}
	}
	if len(marked) == 0 || f.from.Evidence != topology.Outdated {
		return ""
	}
	return "save the transactions that " + f.from.Name + " lacks, if you need them. Then go on without them, and afterwards add and " +
		"rebuild " + strings.Join(marked, " and ") + ": lockstepctl recover " + human.ShellWord(f.from.Name) + " --config FILE --force"
}

// withoutForks rules out the replicas that continue the history of a former primary. Their higher GTID numbers would
// otherwise outrank the writes that the failed primary has confirmed. That helps only if a server with those writes is eligible.
func (f *failoverPlanner) withoutForks(candidates []candidate) []candidate {
	kept := slices.Clone(candidates)
	for i := range candidates {
		for j, holder := range candidates {
			if holder.grade < ineligible && f.c.Facts().Forked(i, j) {
				kept[i].grade = ineligible
			}
		}
	}
	return kept
}

// undecided reports whether the best replica and another each have transactions that the other lacks, and nothing shows that the
// best one continues the failed primary. A higher GTID number does not show that, and a restart erases the primary's ID from a channel.
func (f *failoverPlanner) undecided(replicas []int, best int) bool {
	facts := f.c.Facts()
	return slices.ContainsFunc(replicas, func(other int) bool {
		diverged := facts.Behind(best, other) && facts.Behind(other, best)
		return diverged && (!facts.Forked(other, best) || facts.Forked(best, other))
	})
}

// holdings describes the transactions of direct replicas. Unlike a position, a binary log shows how far each server has written.
func (f *failoverPlanner) holdings(replicas []int) string {
	texts := make([]string, len(replicas))
	for n, i := range replicas {
		s := &f.c.Servers[i]
		have := gtid.Progress{Received: f.c.linkFrom(i, f.c.Primary).Received, Applied: s.CurrentPos}.Have().String()
		texts[n] = s.Name + " has " + cmp.Or(have, "no transaction")
		if logged := s.BinlogState.String(); logged != "" && logged != have {
			texts[n] += " and has logged " + logged
		}
	}
	return strings.Join(texts, "; ")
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
		case cand.Rejected == "" && ranking.Best != "" && c.Facts().Behind(i, c.Index(ranking.Best)):
			k.doubt("behind", "name "+ranking.Best,
				"%s has received less than %s: promoting it loses transactions", name, ranking.Best)
		case cand.Rejected == "" && ranking.Best == "":
			k.doubt("diverged", "compare the servers and save what only the others have",
				"%s: promoting %s loses transactions", ranking.Reason, name)
		case c.Servers[i].Rebuilding != "":
			k.rebuilding(c.Servers[i])
		case cand.Rejected != "" && !c.Servers[i].Up():
			k.refuse("target_down", "", "%s cannot be promoted: %s", name, cand.Rejected)
		case cand.Rejected != "":
			k.ineligible(&c.Servers[i], cand.Rejected)
			if topology.Ineligible(c.Servers, c.Graph, c.Primary, c.Primary, i).Code == codeGTIDMode {
				k.unfit(&c.Servers[i], c.otherDefects(i))
			}
		}
		return
	}
	k.refuse("no_such_server", "name one of the replicas", "%s is not a server that could be promoted", name)
}

// stillComplete asks again before the promotion: a replica can fail while the donor applies its relay log.
func (pl planner) stillComplete(donor, primary string) condition {
	return func(c Cluster, _ time.Duration) (bool, string) {
		if v := newPlanner(c.withPrimary(primary), pl.p).facts().Unproven(c.Index(donor)); !v.OK() && !pl.forced {
			return false, v[0].Text
		}
		return true, ""
	}
}
