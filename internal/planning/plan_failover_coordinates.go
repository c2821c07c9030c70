package planning

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// This file has what a forced failover needs on MySQL without GTIDs. The successor drains its relay log by coordinates. The other
// replicas only stop receiving: lockstepctl relocate needs their channels and relay logs to attach them afterwards.

// codeGTIDMode is the defect of a server whose gtid_mode is not ON.
const codeGTIDMode = "gtid_mode"

// applyByCoordinates is applyRelayLog for such a server. It discards no relay log, so it can be undone.
func (f *failoverPlanner) applyByCoordinates(s topology.Server, link *topology.Replication, lossy bool) []Step {
	stop := f.stopReceiving(s, link)
	if f.mayBeCommitting() {
		stop = f.stopInTurn(s)
	}
	d, limit := dialect.Of(s), f.pl.p.FailoverTimeout
	drain := &coordinateDrain{server: s.Name, source: f.from.Name}
	// STOP REPLICA alone would wait a minute for the rest of the transaction.
	rollBack := statement{sql: append(d.EndApplying(), d.StopApplying(link.Name)), async: true, undo: []string{d.StartApplying(link.Name)},
		tookEffect: func(s topology.Server) bool { return len(s.Replication) != 1 || s.Replication[0].SQL != "Yes" }}
	after := s.Name + " had received a partial transaction from " + f.from.Name + ": it was rolled back"
	nudges := []nudge{
		stopIONudge(s.Name, asyncLimit, "", stopIO(s, link.Name)),
		{Step: newStep("roll back partial transaction", s.Name, limit, after, rollBack), statement: rollBack,
			unless: func(c Cluster) bool { return !drain.onlyPartLeft(c) }},
	}
	settled := all(ioStaysStopped(s.Name, link.Name), drain.applied)
	apply := newStep("apply relay log", s.Name, limit, "nothing that it has received is lost",
		wait{what: "it has executed up to the file and position that it has read", consult: drain.consult, until: settled, nudges: nudges})
	steps := slices.Concat(f.unblockApplier(s, link), stop, f.waitForLocks(), f.stopAcknowledgers(s.Name), []Step{apply})
	if lossy {
		return steps
	}
	return append(steps, confirmMostAdvanced(s.Name, all(settled, f.noReplicaAhead(s.Name)), nil))
}

// coordinateDrain tells a backlog from a partial transaction. The coordinates of the two look alike, so it asks the applier.
type coordinateDrain struct {
	server, source string
	// idle counts the answers in a row that showed an idle applier while the channel had read up to read.
	idle   int
	read   topology.LogPosition
	nextAt time.Duration
}

func (d *coordinateDrain) link(c Cluster) *topology.Replication {
	return c.linkFrom(c.Index(d.server), c.Index(d.source))
}

func (d *coordinateDrain) consult(x *execution) {
	s, link := x.server(), d.link(x.c)
	if !s.Up() || link == nil || len(s.Replication) != 1 || link.IO != "No" || evidence.ReadUpTo(link) != d.read {
		d.idle = 0
		if link != nil {
			d.read = evidence.ReadUpTo(link)
		}
		return
	}
	if link.Applied == d.read || d.idle >= processlist.IdleAnswers || x.s.Now() < d.nextAt {
		return
	}
	a := x.s.Execute(x.ctx, []Call{{Server: d.server, SQL: processlist.ApplierIdle(s.Version), Limit: statementLimit, Reads: true}})[0]
	d.idle, d.nextAt = d.idle+1, x.s.Now()+processlist.IdlePause
	if a.Err != nil || len(a.Tables) != 1 || len(a.Tables[0].Rows) != 1 || a.Tables[0].Row(0).String("idle") != "1" {
		d.idle = 0
	}
}

func (d *coordinateDrain) onlyPartLeft(c Cluster) bool {
	link := d.link(c)
	return link != nil && d.idle >= processlist.IdleAnswers && evidence.ReadUpTo(link) == d.read
}

// applied holds when the server has applied every complete transaction in its relay log, and has rolled back a partial one.
func (d *coordinateDrain) applied(c Cluster, since time.Duration) (bool, string) {
	s, _ := c.server(d.server)
	link := d.link(c)
	switch {
	case !s.Up() || s.SentAt < since:
		return false, fmt.Sprintf("%s has not answered since (%s)", d.server, s.Why())
	case link == nil:
		return false, fmt.Sprintf("%s does not replicate from %s any more", d.server, d.source)
	}
	read := evidence.ReadUpTo(link)
	return link.Applied == read || d.onlyPartLeft(c) && link.SQL == "No",
		fmt.Sprintf("%s has yet to apply its relay log (received up to %s, applied up to %s); SQL thread: %s %s",
			d.server, evidence.Coordinates(read), evidence.Coordinates(link.Applied), link.SQL, link.SQLError)
}

// otherDefects lists the defects of server i apart from its gtid_mode, which hides them in a ranking.
func (c Cluster) otherDefects(i int) []topology.Fault {
	defects := topology.Unfit(c.Servers, c.Graph, c.Primary, i)
	return slices.DeleteFunc(defects, func(f topology.Fault) bool { return f.Code == codeGTIDMode })
}

// wayWithoutGTIDs is the remedy if the primary is down and no replica has GTIDs; otherwise "". It is too late for prepare then.
func (f *failoverPlanner) wayWithoutGTIDs() string {
	c := f.c
	replicas := slices.DeleteFunc(slices.Clone(c.Graph.Replicas(c.Primary, false)), func(i int) bool { return !c.Servers[i].Up() })
	hasGTIDs := func(i int) bool { return !evidence.WithoutGTIDs(&c.Servers[i]) }
	if f.pl.crash != nil || f.from.Evidence.Reachable() || len(replicas) == 0 || slices.ContainsFunc(replicas, hasGTIDs) {
		return ""
	}
	suits := func(i int) bool {
		link := c.linkFrom(i, c.Primary)
		compared := link.SourceServerID != 0 && (selector{f.pl}).hasMost(i)
		return compared && link.Delay == 0 && link.SQLErrno == 0 && len(c.otherDefects(i)) == 0
	}
	name := "SERVER"
	if k := slices.IndexFunc(replicas, suits); k >= 0 {
		name = human.ShellWord(c.Servers[replicas[k]].Name)
	}
	return "start " + f.from.Name + " if you can. Otherwise promote the replica that has received the most. The failover shows what it " +
		"may lose before it starts, and ends with the commands that attach the other replicas: lockstepctl failover " + name + " --force"
}

// needsMatching reports whether a replica cannot follow server to by GTID. All that a source in the mode ON sends has GTIDs.
func needsMatching(s, source, to *topology.Server, link *topology.Replication) bool {
	return evidence.WithoutGTIDs(to) || evidence.WithoutGTIDs(s) && !link.UsesGTID && source.GTIDMode != "ON"
}

// attachByHand says how to attach the replicas that a failover leaves below the former primary; "" if there are none.
func (c Cluster) attachByHand(from, to string) string {
	p, t := c.Index(from), c.Index(to)
	if p < 0 || t < 0 {
		return ""
	}
	var names []string
	for _, i := range c.Graph.Replicas(p, false) {
		s, link := &c.Servers[i], c.linkFrom(i, p)
		if i != t && s.SameAs == "" && s.Rebuilding == "" && link != nil && needsMatching(s, &c.Servers[p], &c.Servers[t], link) {
			names = append(names, s.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "without GTIDs, the failover attaches no replica, so " + evidence.MatchingRemedy(to, names...)
}

// closingWords returns the detail of a run that has promoted a server, and warns of replicas that an operator has to attach.
func (r *Run) closingWords(c Cluster) (hang string) {
	hang = c.afterRepointing(r.followUps).commitsHang(r.Plan.To)
	switch attach := c.attachByHand(r.Plan.From, r.Plan.To); {
	case attach == "" || r.Plan.Kind != operation.Failover:
	case hang != "":
		return r.Plan.To + " is the primary, but its commits wait until enough semi-sync replicas are attached; " + attach
	default:
		r.journal.warn(attach)
	}
	return hang
}
