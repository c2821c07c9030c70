package planning

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// codeNoAcknowledger is the code of a new primary whose commits would hang.
const codeNoAcknowledger = "no_acknowledger"

// acknowledgers says how the commits of a new primary will be acknowledged.
type acknowledgers struct {
	// chosen are the replicas that its commits rely on.
	chosen []int
	// enlist are the replicas on which acknowledgement has to be turned on.
	enlist []int
	// missing is how many are lacking even then.
	missing int
	// toFree is how many of them have to be freed first.
	toFree int
	// shortage is the zero Fault unless commits would hang.
	shortage topology.Fault
	// refusing is how many of the needed replicas have lastingly refused to replicate, and expectedShortage says so.
	refusing         int
	expectedShortage topology.Fault
}

// hang says why commits would hang, or probably would; it is the zero Fault if they would not.
func (a acknowledgers) hang() topology.Fault { return cmp.Or(a.shortage, a.expectedShortage) }

// semiSyncAfter is the primary side that server i has once it is promoted.
func (pl planner) semiSyncAfter(i int) topology.SemiSync {
	if own := pl.c.Servers[i].SemiSync; pl.p.LeaveSemiSync || !own.Known {
		return own
	}
	return pl.primarySemiSync()
}

func (pl planner) rule() acks.Rule { return pl.p.Acknowledgers(pl.c.Servers) }

// candidate describes server i, which will follow server to, to the rule.
func (pl planner) candidate(i, to int) acks.Candidate {
	s := &pl.c.Servers[i]
	return acks.Candidate{Index: i, Acknowledges: pl.willAcknowledge(i, to), Fixed: pl.p.LeaveSemiSync || !s.SemiSync.Known,
		Reserve: i != pl.c.Primary && pl.deadEnd(i)}
}

// candidatesFor lists the servers that will follow server to, the best acknowledger first.
func (pl planner) candidatesFor(to int) []acks.Candidate {
	var ready, slow, spare, leaving, doubtful []acks.Candidate
	for i := range pl.c.Servers {
		if !pl.willFollow(i, to) || pl.c.leavesOut(i) {
			continue
		}
		switch c := pl.candidate(i, to); {
		case pl.mayBeStranded(i, &pl.c.Servers[to]) || pl.cannotBeFreed(i, to).Code != "":
			doubtful = append(doubtful, c) // the last resort
		case i == pl.c.Primary && pl.primaryStops:
			leaving = append(leaving, c)
		case c.Acknowledges && pl.mustBeFreed(i, to):
			slow = append(slow, c)
		case c.Acknowledges || (i == pl.c.Primary && pl.demoteSemiSync(pl.c.Servers[i]).acknowledges):
			c.Acknowledges = true
			ready = append(ready, c)
		default:
			spare = append(spare, c)
		}
	}
	// First those that could pass on what they acknowledge in the next failover.
	slices.SortStableFunc(spare, func(x, y acks.Candidate) int {
		return cmp.Or(topology.CompareBool(pl.deadEnd(x.Index), pl.deadEnd(y.Index)),
			topology.CompareBool(pl.mustBeFreed(x.Index, to), pl.mustBeFreed(y.Index, to)))
	})
	return slices.Concat(ready, slow, spare, leaving, doubtful)
}

// chooseAcknowledgers is acknowledgers for some of the candidates.
func (pl planner) chooseAcknowledgers(to int, candidates []acks.Candidate) acknowledgers {
	c, settings, rule := pl.c, pl.semiSyncAfter(to), pl.rule()
	w := rule.Choose(c.Servers, to, settings.Acknowledgements(), candidates)
	a := acknowledgers{chosen: w.Chosen, missing: w.Missing}
	var stuck topology.Fault
	for k, i := range w.Chosen {
		if slices.Contains(w.Enlist, i) || rule.Bars(&c.Servers[to], &c.Servers[i]) { // a repointing dismisses every other neighbor
			a.enlist = append(a.enlist, i)
		}
		if k < settings.Acknowledgements() && pl.mustBeFreed(i, to) {
			a.toFree, stuck = a.toFree+1, cmp.Or(stuck, pl.cannotBeFreed(i, to))
		}
	}
	remedy := ""
	if k := slices.IndexFunc(candidates, func(x acks.Candidate) bool { return x.Fixed && !x.Acknowledges }); k >= 0 {
		remedy = c.Servers[candidates[k].Index].AcknowledgeRemedy(true)
	} else if c.ForeignMonitor != "" && acks.Partner(c.Servers, c.Primary) >= 0 {
		remedy = "stop the other monitor. One server of a pair cannot go on alone while " + c.ForeignMonitor
	} else if rule.CrossSite {
		remedy = "add or repair a replica outside the site of " + c.Servers[to].Name + `; or set no_acknowledger = "async"`
	}
	if settings.Blocks() {
		a.shortage = stuck
	}
	if need := settings.Acknowledgements(); a.missing > 0 && settings.Blocks() {
		a.shortage = topology.Fault{Code: codeNoAcknowledger,
			Text: fmt.Sprintf("commits on %s would hang if it were promoted: too few replicas could acknowledge them "+
				"(%d, and it needs %d)", c.Servers[to].Name, need-a.missing, need),
			Remedy: cmp.Or(remedy, "add or repair a replica. "+
				`Or, to run without semi-sync after a failover, turn move_semi_sync on and set no_acknowledger = "async"`)}
	}
	return a
}

// willAcknowledge reports whether server i, following server to, acknowledges without being enlisted. The variable
// decides for a new connection, but a replica of that server keeps the one that it has.
func (pl planner) willAcknowledge(i, to int) bool {
	if c := pl.c; i != c.Primary && c.linkFrom(i, to) != nil {
		return evidence.Acknowledges(c.Servers, c.Graph, to, i)
	}
	return pl.c.Servers[i].SemiSync.ReplicaOn
}

func (pl planner) deadEnd(i int) bool {
	return acks.IsReserve(pl.c.Servers, pl.c.Graph, pl.c.Primary, i)
}

// willFollow reports whether server i will receive from server to once that is promoted.
func (pl planner) willFollow(i, to int) bool {
	c := pl.c
	s, t := &c.Servers[i], &c.Servers[to]
	if i == to || !s.Up() || s.SameAs != "" || s.NoSpace || s.Rescue.RefusesWrites {
		return false
	}
	if link := c.linkFrom(i, to); link != nil && i != c.Primary {
		return link.IO == "Yes" && (pl.willAcknowledge(i, to) || !s.Maintenance)
	}
	if s.Flavor != t.Flavor || s.ServerID == t.ServerID || pl.refusesReplicas(to).Code != "" && !pl.keepsOtherAccount(i) {
		return false
	}
	if i == c.Primary {
		return !pl.detachesPrimary // in a switchover
	}
	link := c.linkFrom(i, c.Primary)
	if link == nil || s.Maintenance || s.Rebuilding != "" || evidence.WithoutGTIDs(s) || evidence.WithoutGTIDs(t) {
		return false
	}
	// A delayed replica has not applied what only it has, and discards that when it is repointed.
	diverges := !c.Servers[c.Primary].Up() && link.Delay == 0 && pl.facts().Behind(to, i) && pl.deadEnd(i)
	return !diverges && topology.OwnErrant(*s, c.Servers[c.Primary]) == "" && pl.c.purgedFor(i, *t) == ""
}

// keepsOtherAccount reports whether replica i does not need the configured account to follow the successor of a failed primary.
func (pl planner) keepsOtherAccount(i int) bool {
	link := pl.c.linkFrom(i, pl.c.Primary)
	return !pl.c.Servers[pl.c.Primary].Up() && pl.fallback(i, link).Account && link.User != pl.p.ReplicationUser
}

// goesAsynchronous reports whether a failover leaves semi-sync off on the new primary. A replica that is only busy,
// or that is about to be rejoined, is waited for.
func (pl planner) goesAsynchronous(a acknowledgers, to int) bool {
	allowed := pl.p.NoAcknowledger == operation.NoAcknowledgerAsync && !pl.p.LeaveSemiSync || pl.c.mayGoAlone()
	return allowed && a.hang().Code != "" && a.missing+a.refusing > pl.rejoining(to)
}

// rejoining counts the semi-sync servers that the failover does not repoint, and that auto_rejoin attaches to server to afterwards.
func (pl planner) rejoining(to int) (n int) {
	c := pl.c
	if !pl.p.AutoRejoin || c.Paused {
		return 0
	}
	c.Servers, c.Primary = slices.Clone(c.Servers), to
	promoted := &c.Servers[to]
	promoted.ReadOnly, promoted.Replication, promoted.SentAt = topology.No, nil, c.Now
	c.Graph = topology.NewGraph(c.Servers)
	for i, s := range c.Servers {
		judged := i == pl.c.Primary || c.linkFrom(i, pl.c.Primary) != nil || c.linkFrom(i, to) != nil // by willFollow
		if stray, _ := Stray(c, i); judged || stray == "" || !pl.readOnlyForRejoin(i) || !pl.rejoinsAcknowledging(i, to) {
			continue
		}
		if _, err := PlanRejoin(c, pl.p, Request{Kind: operation.Rejoin, To: s.Name, Automatic: true},
			c.Histories[promoted.Name]); err == nil {
			n++
		}
	}
	return n
}

// readOnlyForRejoin reports whether server i is read-only, or the monitor can be expected to set it so without an operator.
func (pl planner) readOnlyForRejoin(i int) bool {
	s := &pl.c.Servers[i]
	switch {
	case !s.Writable():
		return s.ReadOnly == topology.Yes
	case pl.p.NoAcknowledger != operation.NoAcknowledgerAsync:
		return false // semi-sync stays on anyway, and the expectation must not waive the early repointing
	case len(s.Replication) == 0 || slices.Contains(pl.c.Former, s.Name):
		return false // its clients may still write, or wait for an acknowledgement that cannot come
	}
	// An applier that waits for an acknowledgement blocks read_only too, and the monitor ends that wait only on MariaDB.
	return s.Flavor == topology.MariaDB || !s.SemiSync.PrimaryOn
}

// rejoinsAcknowledging reports whether server i is certain to acknowledge once it is rejoined to server to.
func (pl planner) rejoinsAcknowledging(i, to int) bool {
	if pl.refusesToFollow(i) {
		return false
	}
	if s, rule := &pl.c.Servers[i], pl.rule(); rule.CrossSite {
		return s.SemiSync.Known && (rule.StandIn || !rule.Bars(&pl.c.Servers[to], s))
	}
	return pl.c.Servers[i].SemiSync.ReplicaOn
}

// acknowledging are the statements that turn acknowledgement on or off in a server that is repointed. They belong
// between the stop and the start of its IO thread, so that it never acknowledges to its old source.
func (b builder) acknowledging(r repointing) []string {
	switch s := &b.c.Servers[r.server]; {
	case slices.Contains(b.enlist, r.server):
		return []string{dialect.Of(*s).SemiSyncReplicaOn()}
	case b.dismisses(r):
		return []string{acks.Off(s)}
	}
	return nil
}

func (b builder) dismisses(r repointing) bool {
	s := &b.c.Servers[r.server]
	return s.SemiSync.Known && !slices.Contains(b.enlist, r.server) && b.rule().Dismisses(&r.source, s)
}

// acknowledgesAfter reports whether a server acknowledges commits once it is repointed.
func (b builder) acknowledgesAfter(r repointing) bool {
	return !b.dismisses(r) && (b.c.Servers[r.server].SemiSync.ReplicaOn || r.first.acknowledges || slices.Contains(b.enlist, r.server))
}

// joining is the wish for the present primary when server i rejoins. The other servers stay as they are, and a
// neighbor stands in only later, through the repair rule that waits for the epoch.
func (pl planner) joining(i int) acks.Wish {
	c, rule := pl.c, pl.rule()
	rule.StandIn = false
	s := &c.Servers[i]
	own := acks.Candidate{Index: i, Acknowledges: s.SemiSync.ReplicaOn || pl.demoteSemiSync(*s).acknowledges,
		Fixed: pl.p.LeaveSemiSync || !s.SemiSync.Known || c.leavesOut(i), Reserve: true}
	var candidates []acks.Candidate
	for j := range c.Servers {
		if o := &c.Servers[j]; j != c.Primary && j != i && o.Up() && !own.Acknowledges {
			candidates = append(candidates, acks.Candidate{Index: j, Acknowledges: o.SemiSync.ReplicaOn, Fixed: true})
		}
	}
	need := max(c.Servers[c.Primary].SemiSync.Acknowledgements(), c.SemiSync.Acknowledgements())
	return rule.Choose(c.Servers, c.Primary, need, append(candidates, own))
}

// afterRepointing forgets the semi-sync status of the servers that the lanes have repointed. It is read in the background,
// possibly while their IO threads were stopped, and the new connections go by the variable.
func (c Cluster) afterRepointing(lanes []*lane) Cluster {
	c.Servers = slices.Clone(c.Servers)
	for _, l := range lanes {
		for _, step := range l.steps {
			if st, ok := step.action.(statement); ok && st.repoints && c.Index(step.Server) >= 0 {
				c.Servers[c.Index(step.Server)].SemiSync.ReplicaStatus = topology.Unknown
			}
		}
	}
	return c
}

// commitsHang says that too few replicas acknowledge the commits of a server, "" if there are enough.
func (c Cluster) commitsHang(server string) string {
	i := c.Index(server)
	if i < 0 || !c.Servers[i].Up() {
		return ""
	}
	settings, have := c.Servers[i].SemiSync, len(topology.Acknowledgers(c.Servers, c.Graph, i))
	if !settings.Blocks() || have >= settings.Acknowledgements() {
		return ""
	}
	var causes []string
	for _, j := range c.Graph.Replicas(i, false) {
		if link := c.linkFrom(j, i); c.Servers[j].Up() && link != nil && (link.IO == "Connecting" || link.IOErrno != 0) {
			causes = append(causes, notConnected(c.Servers[j].Name, server, link))
		}
	}
	return fmt.Sprintf("%s is the primary, but its commits hang: %d of %d needed semi-sync replicas are connected; %s",
		server, have, settings.Acknowledgements(), cmp.Or(strings.Join(causes, "; "), "start or repair a replica"))
}

// CanResumeSemiSync reports whether as many semi-sync replicas as c.SemiSync requires have received
// the primary's binary log up to a position.
func (c Cluster) CanResumeSemiSync(upTo gtid.Position) bool {
	level := slices.DeleteFunc(topology.Acknowledgers(c.Servers, c.Graph, c.Primary),
		func(i int) bool { return c.Facts().Lacking(i, upTo) != "" })
	return len(level) >= c.SemiSync.Acknowledgements()
}
