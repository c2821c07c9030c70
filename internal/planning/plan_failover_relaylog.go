package planning

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// applyRelayLog are the steps after which a replica has applied all that it has received, and receives no more. lossy leaves out
// the comparisons with other replicas, and with what it had received earlier.
func (f *failoverPlanner) applyRelayLog(s topology.Server, link *topology.Replication, lossy bool) []Step {
	if evidence.WithoutGTIDs(&s) {
		return f.applyByCoordinates(s, link, lossy)
	}
	from, limit := f.from.Name, f.pl.p.FailoverTimeout
	applied := relayLogApplied(s.Name, from, lossy)
	apply := waitStep("apply relay log", s.Name, "its relay log is fully applied ("+dialect.Of(s).Wording().Applied+")", limit,
		"its relay log is empty", applied)
	relax, restore := f.relaxSync(s, link.Received)
	drain := slices.Concat(relax, []Step{apply}, f.stopReceiving(s, link))
	if f.mayBeCommitting() { // the relay log may never be empty while it receives
		drain = slices.Concat(f.stopInTurn(s), relax, []Step{apply})
	}
	steps := slices.Concat(f.unblockApplier(s, link), drain, f.waitForLocks(), f.stopAcknowledgers(s.Name))

	// If somebody has restarted its replication meanwhile, it is stopped again and applies what it has received.
	settled := all(ioStaysStopped(s.Name, link.Name), applied, noPartialTransaction(s.Name, from))
	nudges := []nudge{
		stopIONudge(s.Name, asyncLimit, "", stopIO(s, link.Name)), f.rollBackPartial(s, link.Name, "Yes"), f.rollBackPartial(s, link.Name, "No"),
	}
	steps = append(steps, newStep("apply remaining relay log", s.Name, limit, "nothing that it has received is lost",
		wait{what: "a new probe shows that its relay log is fully applied", until: settled, nudges: nudges}))
	steps = append(steps, restore...)
	if lossy {
		return steps
	}
	// This comes last: a replica that has returned meanwhile may have more.
	return append(steps, confirmMostAdvanced(s.Name, all(settled, f.noReplicaAhead(s.Name), f.pl.stillComplete(s.Name, from)), nudges))
}

// unblockApplier are the steps after which nothing keeps a replica from applying its relay log.
func (f *failoverPlanner) unblockApplier(s topology.Server, link *topology.Replication) (steps []Step) {
	if s.SemiSync.PrimaryOn && !f.pl.p.LeaveSemiSync {
		steps = append(steps, sqlStep("disable primary-side semi-sync", s.Name, statementLimit, "its SQL thread waits for no acknowledgement",
			dialect.Of(s).SemiSyncPrimaryOff()))
	}
	return append(steps, startApplier(s, link)...)
}

// stopReceiving stops the IO thread of a replica. If that is slow it is slow on all replicas, so all are stopped together:
// they can then follow the new primary, and acknowledge its commits, at once.
func (f *failoverPlanner) stopReceiving(s topology.Server, link *topology.Replication) []Step {
	if stopIsSlow(s, f.from) || f.looksUpPrimary(link) || f.r.Revoke {
		return f.stopAllIO(s.Name)
	}
	d := dialect.Of(s)
	return []Step{stopIOStep(s.Name, statementLimit, s.Name+" receives nothing more", statement{
		sql: []string{d.StopReceiving(link.Name)}, undo: []string{d.StartReceiving(link.Name)}, tookEffect: ioStopped(link.Name),
		async: link.ReadAhead, // it waits for the STOP SLAVE of an interrupted failover that rolls back a partial transaction
	})}
}

// looksUpPrimary reports whether a channel has lost the primary, and may be waiting for its address.
func (f *failoverPlanner) looksUpPrimary(link *topology.Replication) bool {
	return !f.from.Evidence.Reachable() && mayLookUp(link)
}

// stopAllIO stops the IO threads of the primary's replicas in one round trip, including those in maintenance, which
// acknowledge too. Only that of the required replica has to stop. The order does not matter, because only a later probe
// compares the replicas.
func (f *failoverPlanner) stopAllIO(required string) []Step {
	return f.stopIOThreads(f.c.Graph.Replicas(f.c.Primary, false), required)
}

// stopIOThreads does that for some of the replicas.
func (f *failoverPlanner) stopIOThreads(replicas []int, required string) []Step {
	var stops, last []Step
	var others []nudge
	for _, i := range replicas {
		s, l := f.c.Servers[i], f.c.linkFrom(i, f.c.Primary)
		optional := s.Name != required
		if l == nil || !s.Up() || s.SameAs != "" {
			continue
		}
		if optional && (l.IO == "No" || pausedByOperator(l)) {
			continue // with both threads stopped it would discard its relay log: stopAcknowledgers decides later
		}
		stop := stopIO(s, l.Name)
		if f.r.Revoke {
			stop = f.revokeIO(s, l.Name)
		}
		stop.tookEffect = nil            // the waits below check it
		if l.SQL == "Yes" || !optional { // otherwise starting it would discard the relay log
			stop.undo = []string{dialect.Of(s).StartReceiving(l.Name)}
		}
		limit, after := asyncLimit+s.StopTakes, s.Name+" is about to receive nothing more"
		st := stopIOStep(s.Name, limit, after, stop)
		if !optional {
			last = []Step{st, awaitStop(s, l)}
			continue
		}
		stops = append(stops, st.sentWithNext())
		stop.tookEffect = func(now topology.Server) bool { return now.Up() && ioStopped(l.Name)(now) }
		again := stopIONudge(s.Name, limit, after, stop)
		again.awaitsLookup = f.r.Revoke && mayLookUp(l)
		others = append(others, again)
	}
	if last == nil && len(stops) > 0 { // an adopted server has no channel
		stops[len(stops)-1].withNext = false
	}
	if len(others) > 0 {
		w := allStopped("the IO threads of "+serversOf(others)+" have stopped", others)
		w.alreadySent = true
		after := "no reachable replica receives anything from " + f.from.Name
		last = append(last, newStep("wait for other IO threads to stop", f.from.Name, asyncLimit, after, w).asOptional())
	}
	return append(stops, last...)
}

// awaitStop waits for an IO thread that an earlier step has told to stop.
func awaitStop(s topology.Server, link *topology.Replication) Step {
	limit := asyncLimit + s.StopTakes
	w := wait{what: "its IO thread has stopped", alreadySent: true, until: func(c Cluster, since time.Duration) (bool, string) {
		now, _ := c.server(s.Name)
		return now.SentAt >= since && now.Up() && ioStopped(link.Name)(now), s.Name + " still receives"
	}}
	if mayLookUp(link) { // a lost statement must not pass for a slow lookup
		again := stopIONudge(s.Name, limit, "", stopIO(s, link.Name))
		again.awaitsLookup = true
		w.nudges = []nudge{again}
	}
	return newStep("wait for IO thread to stop", s.Name, limit, s.Name+" receives nothing more", w)
}

func stopIONudge(server string, limit time.Duration, after string, stop statement) nudge {
	return nudge{Step: stopIOStep(server, limit, after, stop), statement: stop}
}

// allStopped waits for the effect of steps that stop IO threads, and sends them where it is missing.
func allStopped(what string, stops []nudge) wait {
	return wait{what: what, nudges: stops, until: func(c Cluster, _ time.Duration) (bool, string) {
		running := slices.DeleteFunc(slices.Clone(stops), func(n nudge) bool { return n.tookEffect(c) })
		return len(running) == 0, serversOf(running) + " may still receive"
	}}
}

func serversOf(steps []nudge) string {
	names := make([]string, len(steps))
	for i, st := range steps {
		names[i] = st.Server
	}
	return strings.Join(names, ", ")
}

// waitForLocks delays the promotion until Request.NotBefore.
func (f *failoverPlanner) waitForLocks() []Step {
	notBefore := f.r.NotBefore
	if f.r.Revoke || notBefore <= f.c.Now {
		return nil
	}
	return []Step{waitStep("wait for locks to expire", f.from.Name, "its locks and all leases have expired", notBefore-f.c.Now+statementLimit,
		"no other monitor names it as the primary", func(c Cluster, _ time.Duration) (bool, string) {
			return c.Now >= notBefore, fmt.Sprintf("%v are left", notBefore-c.Now)
		})}
}

// rollBackPartial is the nudge that discards a half-received transaction while the SQL thread is in a state, "Yes" or "No".
// The rollback can take as long as applying did.
func (f *failoverPlanner) rollBackPartial(s topology.Server, channel, sqlThread string) nudge {
	d := dialect.Of(s)
	sql := d.DropPart(channel)
	if sqlThread == "Yes" {
		sql = append(d.EndApplying(), sql...)
	}
	after := s.Name + " had received a partial transaction from " + f.from.Name + ": it was rolled back"
	st := statement{
		sql: sql, async: true,
		undo: []string{d.StartApplying(channel)}, // the session can end between stopping and starting the SQL thread
		tookEffect: func(s topology.Server) bool {
			return !s.HasPart() || !ioStopped(channel)(s) || s.Replication[0].SQL != sqlThread
		},
	}
	return nudge{Step: newStep("roll back partial transaction", s.Name, f.pl.p.FailoverTimeout, after, st), statement: st}
}

func (f *failoverPlanner) noReplicaAhead(server string) condition {
	return all(mostAdvanced(server, f.from.Name, f.abandoned...), f.noAcknowledger)
}

// confirmMostAdvanced is the last check before a promotion.
func confirmMostAdvanced(server string, until condition, nudges []nudge) Step {
	return newStep("confirm most advanced replica", server, statementLimit, "it is still the most advanced",
		wait{what: "no other replica that answers has received more", until: until, nudges: nudges})
}
