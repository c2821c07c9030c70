package planning

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/topology"
)

// selector chooses the next primary.
type selector struct{ planner }

// grade says how usable an eligible server would be as the primary, best first. A server of a worse
// grade is promoted only if no better one can get all transactions.
type grade uint8

const (
	sound          grade = iota
	delayed              // in a forecast: it has probably applied less than the others
	keptStopped          // an operator has stopped its SQL thread, and another replica has as much
	sharesID             // another replica has its server_id, and could not follow it
	reusesGTIDs          // it would give new writes the GTIDs of transactions that an overruled server still has
	mayDiffer            // its SQL thread ignores errors
	unacknowledged       // too few replicas could follow it, or acknowledge its commits
	held                 // a lock that is not killed keeps it from being promoted
	lessDurable          // it cannot require acknowledgements as the primary does
	unusable             // it would accept no writes or reuse a GTID of the primary, or the monitor cannot operate it
	ineligible
)

// candidate is a server judged as the next primary.
type candidate struct {
	grade grade
	// fault is the reason for any grade but sound and delayed.
	fault topology.Fault
	// relay is the replica through which it replicates, -1 for none.
	relay int
}

// succession is the choice of the next primary.
type succession struct {
	// to is promoted, -1 for none. It first catches up from donor, unless that is the same server.
	to, donor int
	// optional is set if the donor is promoted in case to does not catch up in time.
	optional bool
	reason   string
}

// candidates judges every server, by index.
func (sel selector) candidates() []candidate {
	c := sel.c
	out := make([]candidate, len(c.Servers))
	for i := range c.Servers {
		out[i] = candidate{grade: ineligible, relay: -1}
		if i == c.Primary {
			continue
		}
		source := c.Primary
		if out[i].relay = sel.relayOf(i); out[i].relay >= 0 {
			source = out[i].relay
		}
		out[i].fault = cmp.Or(topology.Ineligible(c.Servers, c.Graph, c.Primary, source, i), sel.otherSite(i))
		if out[i].fault.Code == "" {
			out[i].grade, out[i].fault = sel.grade(i)
		}
	}
	return out
}

// relayOf is the replica that passes all of the primary's transactions on to server i, -1 for none. A
// failover can promote such a server, which is also how it resumes an interrupted catch-up.
func (pl planner) relayOf(i int) int {
	c := pl.c
	if c.Servers[c.Primary].Up() || c.linkFrom(i, c.Primary) != nil {
		return -1
	}
	if sources := c.Graph.Sources(i); len(sources) == 1 && topology.CannotRelay(c.Servers, c.Graph, c.Primary, sources[0]).Code == "" {
		return sources[0]
	}
	return -1
}

func (sel selector) otherSite(i int) topology.Fault {
	s, primary := &sel.c.Servers[i], &sel.c.Servers[sel.c.Primary]
	if !sel.p.SameSiteOnly || s.Site == primary.Site {
		return topology.Fault{}
	}
	return topology.Fault{Code: "other_site", Text: "it is in another site than " + primary.Name + ", and same_site_only is set",
		Remedy: "add a replica to the site of " + primary.Name + ", or set same_site_only = false"}
}

func (sel selector) grade(i int) (grade, topology.Fault) {
	if f := outOfOrder(&sel.c.Servers[i]); f.Code != "" {
		return unusable, f
	}
	if v := sel.facts().WouldReuse(i, sel.c.Graph.Below(sel.c.Primary, false)...); !v.OK() {
		return unusable, topology.Fault{Code: v[0].Code, Text: v[0].Text, Remedy: v[0].Remedy}
	}
	if f := sel.lacksPlugin(i); f.Code != "" {
		return lessDurable, f
	}
	if f := keptLock(&sel.c.Servers[i]); f.Code != "" {
		return held, f
	}
	if f := cmp.Or(sel.refusesReplicas(i), sel.acknowledgers(i).shortage); f.Code != "" {
		return unacknowledged, f
	}
	if f := sel.toleratesMore(i); f.Code != "" {
		return mayDiffer, f
	}
	if f := sel.reusedOn(i); f.Code != "" {
		return reusesGTIDs, f
	}
	if f := sel.duplicateID(i); f.Code != "" {
		return sharesID, f
	}
	if f := sel.mayStayStopped(i); f.Code != "" {
		return keptStopped, f
	}
	if sel.crash != nil && sel.crash.Ahead != i && occupied(&sel.c.Servers[i]) {
		return delayed, topology.Fault{}
	}
	return sound, topology.Fault{}
}

// mayStayStopped reports a replica that an operator has stopped, unless a failover needs its relay log anyway.
func (sel selector) mayStayStopped(i int) topology.Fault {
	c, name := sel.c, sel.c.Servers[i].Name
	hasAsMuch := func(j int) bool {
		switchover := c.Servers[c.Primary].Up() && sel.crash == nil
		return c.Servers[j].Up() && !c.receiveOnly(j, c.linkFrom(j, c.Primary)) && (switchover || sel.hasMost(j))
	}
	if !c.receiveOnly(i, c.linkFrom(i, c.Primary)) || !slices.ContainsFunc(c.Graph.Replicas(c.Primary, false), hasAsMuch) {
		return topology.Fault{}
	}
	return topology.Fault{Code: topology.CodeNotReplicating, Text: "the SQL thread of " + name + " has been stopped",
		Remedy: "start it, or put " + name + " into maintenance to keep it stopped"}
}

// reusedOn names an overruled server that has transactions which server i wrote and no longer has.
func (sel selector) reusedOn(i int) topology.Fault {
	s := &sel.c.Servers[i]
	for j := range sel.c.Servers {
		o := &sel.c.Servers[j]
		if j == i || !o.Overruled || o.Suspect || !o.Up() { // a suspect needs a rebuild anyway
			continue
		}
		if s.Flavor == topology.MySQL && !ownLostSet(*s, *o).IsEmpty() || s.Flavor != topology.MySQL && len(evidence.OwnLost(s, o)) > 0 {
			return topology.Fault{Code: "reused_gtids", Remedy: "rebuild " + o.Name,
				Text: fmt.Sprintf("%s would reuse the GTIDs of transactions that a failover gave up and that %s still has", s.Name, o.Name)}
		}
	}
	return topology.Fault{}
}

// duplicateID names another replica with the server_id of server i.
func (sel selector) duplicateID(i int) topology.Fault {
	s := &sel.c.Servers[i]
	for j := range sel.c.Servers {
		if o := &sel.c.Servers[j]; j != i && j != sel.c.Primary && o.Up() && o.SameAs == "" && o.ServerID == s.ServerID {
			return topology.Fault{Code: "duplicate_server_id", Remedy: "give each server its own server_id",
				Text: fmt.Sprintf("%s could not replicate from %s: both have server_id %d", o.Name, s.Name, s.ServerID)}
		}
	}
	return topology.Fault{}
}

// toleratesMore names the settings, beyond the primary's, with which server i ignores replication errors.
func (sel selector) toleratesMore(i int) topology.Fault {
	s, primary := &sel.c.Servers[i], &sel.c.Servers[sel.c.Primary]
	extra := slices.DeleteFunc(slices.Clone(s.Apply.Tolerances), func(t string) bool { return slices.Contains(primary.Apply.Tolerances, t) })
	if len(extra) == 0 {
		return topology.Fault{}
	}
	return topology.Fault{Code: "data_may_differ",
		Text: fmt.Sprintf("%s has %s: its data can differ from that of %s without an error",
			s.Name, strings.Join(extra, ", "), primary.Name),
		Remedy: "remove that from the my.cnf of " + s.Name + ", restart it when it has applied its relay log, " +
			"and compare its data or rebuild it"}
}

func (pl planner) lacksPlugin(i int) topology.Fault {
	s := &pl.c.Servers[i]
	if s.SemiSync.Known || !pl.primarySemiSync().PrimaryOn {
		return topology.Fault{}
	}
	return topology.Fault{Code: "semi_sync_plugin", Remedy: s.AcknowledgeRemedy(true),
		Text: s.Name + " lacks a semi-sync plugin: as the primary it would commit without acknowledgements"}
}

// outOfOrder says why a failover cannot rely on a server that answers.
func outOfOrder(s *topology.Server) topology.Fault {
	if s.Powerless {
		return topology.Fault{Code: topology.CodeCannotOperate, Text: "the monitor's account lacks privileges on " + s.Name,
			Remedy: "run the statements that lockstepctl grants --operate prints"}
	}
	return takesNoWrites(s)
}

func takesNoWrites(s *topology.Server) topology.Fault {
	switch {
	case s.NoSpace:
		return topology.Fault{Code: topology.CodeDiskFull, Text: "the disk of " + s.Name + " is full", Remedy: "free space on " + s.Name}
	case s.Offline == topology.Yes:
		return topology.Fault{Code: "offline_mode", Text: s.Name + " is in offline_mode", Remedy: "SET GLOBAL offline_mode=0 on " + s.Name}
	}
	return topology.Fault{}
}

// refusesReplicas says why no replica could be pointed to server i.
func (pl planner) refusesReplicas(i int) topology.Fault {
	s := &pl.c.Servers[i]
	if text, refused := pl.c.NoLogin[s.Name]; refused {
		return topology.Fault{Code: "login_refused",
			Text: fmt.Sprintf("%s refuses the replication account: nothing could replicate from it (%s)", s.Name, text),
			Remedy: "correct the account there as the error says; if its password has changed, give the monitors the new one, and " +
				topology.ReloadPassword}
	}
	return topology.UnusablePassword(s.Flavor, pl.p.ReplicationPassword)
}

// rank compares the direct replicas of the primary up to a grade.
func (sel selector) rank(candidates []candidate, worst grade) topology.Ranking {
	return topology.RankAmong(sel.withShortLogs(), sel.c.Graph, sel.c.Primary, func(i int) string {
		switch {
		case candidates[i].grade > worst:
			return cmp.Or(candidates[i].fault.Text, "it is busy with a backup or a long statement")
		case candidates[i].relay >= 0:
			return "it does not replicate from " + sel.c.Servers[sel.c.Primary].Name
		}
		return ""
	})
}

// withShortLogs marks the servers that some replica could not follow at once.
func (sel selector) withShortLogs() []topology.Server {
	c, servers := sel.c, slices.Clone(sel.c.Servers)
	replicas := c.Graph.Replicas(c.Primary, false)
	for _, i := range replicas {
		servers[i].ShortLog = slices.ContainsFunc(replicas, func(j int) bool {
			return j != i && c.Servers[j].Up() && c.purgedFor(j, c.Servers[i]) != ""
		})
	}
	return servers
}

// successor chooses the server of the best grade that has, or can get, all that any replica has.
func (sel selector) successor(candidates []candidate) succession {
	for g := sound; g < ineligible; g++ {
		if !slices.ContainsFunc(candidates, func(c candidate) bool { return c.grade == g }) {
			continue
		}
		ranking := sel.rank(candidates, g)
		best := sel.c.Index(ranking.Best)
		if best >= 0 && sel.hasMost(best) {
			if i := sel.preferred(candidates, best); i != best && sel.worthCatchingUp(i, best) {
				return sel.through(i, best, true)
			}
			return succession{to: best, donor: best, reason: ranking.Reason}
		}
		for _, i := range sel.byPreference(candidates, g, best) {
			if donor := sel.donorFor(i, candidates[i].relay); donor >= 0 {
				return sel.through(i, donor, false)
			}
		}
	}
	return succession{to: -1, donor: -1}
}

func (sel selector) through(to, donor int, optional bool) succession {
	t, d := sel.c.Servers[to].Name, sel.c.Servers[donor].Name
	reason := fmt.Sprintf("%s first catches up from %s, which has received the most and is not suitable as the primary", t, d)
	if optional {
		reason = fmt.Sprintf("%s is preferred by promotion rule or site; %s is promoted unless %s catches up from it within %v",
			t, d, t, PreferenceWait)
	}
	return succession{to: to, donor: donor, optional: optional, reason: reason}
}

// byPreference lists the candidates up to a grade in the order in which to try a catch-up.
func (sel selector) byPreference(candidates []candidate, worst grade, best int) (list []int) {
	for i := range candidates {
		if candidates[i].grade <= worst {
			list = append(list, i)
		}
	}
	if best >= 0 {
		if i := sel.preferred(candidates, best); sel.nearlyLevel(i, best) {
			best = i
		}
	}
	slices.SortStableFunc(list, func(a, b int) int {
		return cmp.Or(topology.CompareBool(a != best, b != best), topology.CompareBool(candidates[a].relay >= 0, candidates[b].relay >= 0))
	})
	return list
}

// preferred is the direct replica that the operator would rather see promoted than best, by promotion
// rule or site, and that is no worse but for its progress. It is best if there is none.
func (sel selector) preferred(candidates []candidate, best int) int {
	c := sel.c
	site := c.Servers[c.Primary].Site
	for i := range candidates {
		s, b := &c.Servers[i], &c.Servers[best]
		wanted := cmp.Or(topology.CompareBool(s.Promotion == topology.Prefer, b.Promotion == topology.Prefer),
			topology.CompareBool(s.Site == site, b.Site == site)) > 0
		usable := candidates[i].grade <= candidates[best].grade && candidates[i].relay < 0
		if wanted && usable && topology.CompareEquals(c.Servers, c.Graph, c.Primary, i, best) < 0 {
			best = i
		}
	}
	return best
}

// hasMost reports whether server i has received all that any replica has and that may be acknowledged.
func (sel selector) hasMost(i int) bool {
	facts := sel.facts()
	return !slices.ContainsFunc(sel.c.Graph.Below(sel.c.Primary, false), func(j int) bool { return facts.Outruns(j, i) })
}
