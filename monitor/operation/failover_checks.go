package operation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// decideFailover chooses the successor and collects the refusals against it.
func (pl planner) decideFailover(k *checks, candidates []candidate, r Request) succession {
	c, s := pl.c, pl.successor(candidates)
	// An operator who names a server gets no other one, and by force no catch-up either.
	overruled := r.To != "" && (c.Index(r.To) != s.to || (r.Force && s.to != s.donor))
	if s.to < 0 || overruled {
		if s = pl.asItIs(k, candidates, r.To); s.to < 0 {
			return s
		}
	}
	s.optional = s.optional && r.To == ""
	from, name := c.Servers[c.Primary], c.Servers[s.donor].Name
	pl.knownMore(k, candidates, s.donor, from)
	pl.knownElsewhere(k, s.donor)
	pl.knownOutdated(k, s.donor)
	pl.thrownAway(k, s.donor, from)
	if len(k.refusals) == 0 {
		pl.proveComplete(k, s.donor)
	}
	if why := c.Stale(s.donor); why != "" {
		k.doubt("stale", "start "+from.Name+" again, or override and lose it", "%s", why)
	}
	switch {
	case c.linkFrom(s.donor, c.Primary) == nil:
		k.refuse("not_a_replica", "", "%s does not replicate from %s", name, from.Name)
	case pl.crash == nil && pl.p.RelayLog == RelayLogAbort && c.backlog(s.donor) > 0: // this refusal ends by itself
		k.doubt("relay_log", `wait until it has applied them, or set relay_log = "wait"`,
			"%s has yet to apply %d transactions and relay_log is abort", name, c.backlog(s.donor))
	}
	return s
}

// asItIs chooses the named server, or else the most advanced eligible one, without a catch-up.
func (pl planner) asItIs(k *checks, candidates []candidate, named string) succession {
	ranking := pl.rank(candidates, unusable)
	name, reason := ranking.Best, ranking.Reason
	switch {
	case named != "" && named != name:
		name, reason = named, "named by an operator"
		pl.named(k, ranking, name)
	case name == "":
		k.noCandidate(ranking, candidates)
	}
	i := pl.c.Index(name)
	return succession{to: i, donor: i, reason: reason}
}

// noCandidate refuses with the reason against each server, and what would make one eligible.
func (k *checks) noCandidate(ranking topology.Ranking, candidates []candidate) {
	var reasons, remedies []string
	for _, c := range ranking.Candidates {
		if c.Rejected != "" {
			reasons = append(reasons, c.Server+": "+c.Rejected)
		}
	}
	for _, c := range candidates {
		if c.grade == ineligible && c.fault.Remedy != "" && !slices.Contains(remedies, c.fault.Remedy) {
			remedies = append(remedies, c.fault.Remedy)
		}
	}
	k.refuse("no_candidate", cmp.Or(strings.Join(remedies, "; or "), "see docs/runbooks/no-failover.md"),
		"%s", strings.TrimSuffix(ranking.Reason+": "+strings.Join(reasons, "; "), ": "))
}

// backlog counts what a direct replica has received from the primary and not applied.
func (c Cluster) backlog(i int) uint64 {
	return gtid.Backlog(c.linkFrom(i, c.Primary).Received, c.Servers[i].CurrentPos)
}

// named checks a server that a person chose against the ranking.
func (pl planner) named(k *checks, ranking topology.Ranking, name string) {
	for _, cand := range ranking.Candidates {
		if cand.Server != name {
			continue
		}
		i := pl.c.Index(name)
		switch {
		case cand.Rejected == "" && ranking.Best != "" && behind(pl.c, i, pl.c.Index(ranking.Best)):
			k.doubt("behind", "name "+ranking.Best+", or override", "%s has received less than %s: promoting it loses transactions", name, ranking.Best)
		case cand.Rejected == "" && ranking.Best == "":
			k.doubt("diverged", "override, and lose what only others have", "%s: promoting %s loses transactions", ranking.Reason, name)
		case pl.c.Servers[i].Rebuilding != "":
			k.rebuilding(pl.c.Servers[i])
		case cand.Rejected != "" && !pl.c.Servers[i].Up():
			k.refuse("target_down", "", "%s cannot be promoted: %s", name, cand.Rejected)
		case cand.Rejected != "":
			k.doubt("unfit", "name another server, or override", "%s should not be promoted: %s", name, cand.Rejected)
		}
		return
	}
	k.refuse("no_such_server", "name one of the replicas", "%s is not a server that could be promoted", name)
}

// knownMore refuses while a replica that cannot be promoted, or does not answer,
// has more.
func (pl planner) knownMore(k *checks, candidates []candidate, to int, from topology.Server) {
	for _, j := range pl.c.Graph.Below(pl.c.Primary, false) {
		s := pl.c.Servers[j]
		if !pl.behind(to, j) || pl.expendable(j, to) {
			continue
		}
		if s.Up() {
			if !k.lossy && k.refusals == nil {
				why := cmp.Or(candidates[j].fault.Text, "it does not replicate from "+from.Name)
				mend := "fix that (see docs/runbooks/no-failover.md)"
				if link := topology.LinkTo(pl.c.Servers, pl.c.Graph, pl.c.Primary, j); link != nil && !link.UsesGTID && link.SQL == "Yes" && s.Unapplied(link) > 0 {
					mend = fmt.Sprintf("wait until it has applied its relay log (%s, now at %s), which it would otherwise "+
						"discard, then fix that", link.Received, s.SlavePos)
				}
				k.doubt("replica_ahead", mend+", and the failover continues; or override, and lose what only "+s.Name+" has",
					"%s has received more %s than %s has, and cannot be promoted itself: %s", s.Name, pl.c.origin(j, from), pl.c.Servers[to].Name, why)
			}
			continue
		}
		k.doubt("replica_ahead_down", fmt.Sprintf("bring %s back, or override and lose what only it has", s.Name),
			"%s, which does not answer (%s), has received more %s than %s has", s.Name, s.Evidence, pl.c.origin(j, from), pl.c.Servers[to].Name)
	}
}

// knownElsewhere refuses while a server that does not replicate from the primary
// has replicated more: there is another primary, or was.
func (pl planner) knownElsewhere(k *checks, to int) {
	c := pl.c
	below := c.Graph.Below(c.Primary, false)
	for j, s := range c.Servers {
		if j == to || j == c.Primary || !s.Up() || s.SameAs != "" || s.Overruled || slices.Contains(below, j) {
			continue
		}
		if id := c.common(j, to); id != "" {
			k.doubt("elsewhere_ahead", "bring "+c.Servers[c.Primary].Name+" back, or override and lose it", "%s, which does not replicate from %s, has %s, which %s had too and %s lacks", s.Name, c.Servers[c.Primary].Name, id, c.Servers[c.Primary].Name, c.Servers[to].Name)
			continue
		}
		if more := c.foreign(to, j); more != "" {
			k.doubt("elsewhere_ahead", "see which server it replicates from, and make that the primary", "%s, which does not replicate from %s, has replicated %s, which %s lacks", s.Name, c.Servers[c.Primary].Name, more, c.Servers[to].Name)
		}
	}
}

// knownOutdated refuses while a primary that answers, and is to be replaced since it lacks what
// others have, has replicated something that the candidate lacks: that may be acknowledged.
func (pl planner) knownOutdated(k *checks, to int) {
	from := pl.c.Servers[pl.c.Primary]
	if from.Evidence != topology.Outdated {
		return
	}
	if more := pl.c.foreign(to, pl.c.Primary); more != "" {
		k.doubt("diverged", "compare the two, promote the one whose data you want to keep, or override and lose what only "+from.Name+" has",
			"%s has replicated %s, which %s lacks, but lacks transactions that others have", from.Name, more, pl.c.Servers[to].Name)
	}
}

// thrownAway refuses while a replica is known to have had something that neither it
// nor the candidate has by now: when both replication threads of a MariaDB replica
// are stopped and started again, relay log that was not applied is gone.
func (pl planner) thrownAway(k *checks, to int, from topology.Server) {
	for j, s := range pl.c.Servers {
		if s.Up() && pl.c.thrownAway(j) != "" {
			if id := pl.c.lacks(to, s.Name); id != "" {
				k.doubt("thrown_away", fmt.Sprintf("start %s again, which has it, or override and lose it", from.Name),
					"%s had received %s from %s and has discarded it, and %s does not have it", s.Name, id, from.Name, pl.c.Servers[to].Name)
			}
		}
	}
}
