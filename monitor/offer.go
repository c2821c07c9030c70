package monitor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// memory is what the decision which primary to offer remembers between ticks.
type memory struct {
	// chosen is the server that is the primary of the cluster, be it up or down.
	chosen string
	// offered is the server that the view of the tick before offered and that has
	// not expired.
	offered string
	// followed is true where offered was published by another monitor, not chosen
	// by this one.
	followed bool
	// until is when the view that offers it expires.
	until time.Duration
	// offeredAt is when the chosen server was offered, or promoted, last. led is true
	// where this monitor has had the majority without a break since it did that
	// itself: then nobody else can have moved the primary.
	offeredAt time.Duration
	led       bool
	// promoted is the server that an operation of this monitor has made the primary
	// under the majority that it has.
	promoted string
	// publisher is the connection that held the locks of the followed server.
	publisher uint64
	// barredUntil is when a server may be offered in the place of one that may
	// still take writes: views elsewhere that name the other have expired by then.
	barredUntil time.Duration
	// vanished is the instant since which nothing is published that was before;
	// zero otherwise.
	vanished time.Duration
	// started is when the chosen server was started, as far as was seen; unproven
	// is set when it was started again and has not yet been compared with its
	// replicas.
	started  time.Duration
	unproven bool
	// answered is when the chosen server answered last, on the connection session; silent is
	// set when it did not.
	answered time.Duration
	session  uint64
	silent   bool
}

// offer is what the view will say about the primary.
type offer struct {
	name     string // "" for none
	deadline time.Duration
	reason   string
	// publish is the server that should carry the primary lock, "" for none.
	publish string
	// unpublish are the servers on which the lock must be released first.
	unpublish []string
	again     time.Duration
	// unproven is memory.unproven as it was before the offer; it holds on if that fails.
	unproven bool
}

// scene is what one tick has seen and decided so far.
type scene struct {
	*snapshot.Snapshot
	// sessions are those of the connections over which the servers were looked at; the rows can be
	// of newer ones.
	sessions []uint64
	// old are the servers whose publication may be one of before they fell silent,
	// and for how long: see absences.
	old map[string]oldLock
	// used is when the publishers of servers have used their connections last: not there
	// for those of another program, or with another timing, nor on MySQL.
	used map[string]locks.Use
	// before are the servers as the tick before saw them; nil for the first.
	before []topology.Server
	// noted is the server that was made the primary last, as all monitors keep it;
	// "" where that is not known; notedAt is when this monitor learned of it.
	noted   string
	notedAt time.Duration
	// moving is true while an operation of this monitor moves the primary and has not had
	// its effect.
	moving bool
	// promoting is true while it is not known whether that has had its effect.
	promoting bool
}

// seenOver is the session over which a server was looked at.
func (s scene) seenOver(i int) uint64 {
	if i < len(s.sessions) {
		return s.sessions[i]
	}
	return s.Rows[i].Session
}

// decideOffer is step 5 of a tick: the primary monitor says where the primary
// lock belongs, a secondary accepts or refuses the published one. It is pure.
//
// A settling monitor publishes only the server that its own view offered
// already, or the only writable server of a cluster in which every other server
// answers, is read-only and replicates from it: there no stale view of another
// monitor can name a server that would accept a write.
func decideOffer(s scene, m memory) (offer, memory) {
	if m.offered != "" && (s.Now-m.offeredAt >= s.Timing.Lease || (m.until != 0 && s.Now >= m.until)) {
		m.offered = "" // that view has expired
	}
	if s.Election.Role == election.Secondary {
		m.promoted, m.led = "", false
		o, m := follow(s, m)
		if o.name != "" {
			m.offeredAt, m.until = s.Now, o.deadline
		}
		return o, m
	}
	m.led = m.led && s.Election.Since <= m.offeredAt
	c := topology.ChoosePrimary(s.Servers, s.Graph, m.chosen)
	if !m.led && s.Now-m.offeredAt > s.Timing.Notice {
		// What this monitor remembers is old: others may have moved the primary since.
		if anew := topology.ChoosePrimary(s.Servers, s.Graph, ""); c.Usable || anew.Usable {
			c = anew
		}
	} else if m.chosen != "" && c.Name != m.chosen && !c.Usable && (!m.unproven || !overtaken(s, m.chosen)) {
		// Nobody else has moved it; answers can be older than its promotion, if it was
		// not started again since.
		c.Name = m.chosen
	}
	c = notedOr(s, m, c)
	if s.moving && c.Name != m.chosen {
		c = topology.Choice{Name: m.chosen, Reason: "another server is being made the primary"} // and no third one
	}
	m.restarted(s, c.Name)
	if i := snapshot.Index(s.Servers, m.chosen); i >= 0 && c.Name != m.chosen && (!s.Servers[i].Up() || s.Servers[i].ReadOnly != topology.Yes) {
		m.barredUntil = s.Now + s.Timing.Notice
	}
	m.chosen, m.followed, m.vanished = c.Name, false, 0
	o := offer{reason: c.Reason}
	allowed := c.Usable
	if allowed && s.promoting {
		allowed, o.reason, o.again = false, "another server may have been promoted already: its answer was lost", s.Timing.Interval/4
	}
	if c.Usable && m.unproven {
		if why := unproven(s, c.Name); why != "" {
			allowed, o.reason, o.again = false, fmt.Sprintf("%s was started again and %s: it is not offered", c.Name, why), s.Timing.Interval/4
		}
	}
	if i := snapshot.Index(s.Servers, c.Name); allowed && s.seenOver(i) != s.Rows[i].Session {
		// The lock took long: the server can have ended, and started again, meanwhile.
		allowed, o.reason, o.again = false, c.Name+" has a new connection: it is looked at first", env.MinGap
	}
	if i := snapshot.Index(s.Servers, c.Name); allowed && !m.led && len(s.Graph.Below(i, true)) == 0 {
		if ahead := topology.Ahead(s.Servers, i, false); ahead != "" {
			allowed, o.reason, o.again = false, fmt.Sprintf("nothing replicates from %s and %s: it may have been replaced", c.Name, ahead), s.Timing.Interval/4
		}
	}
	if allowed && s.Now < m.barredUntil {
		allowed, o.again = false, m.barredUntil-s.Now
		o.reason += fmt.Sprintf("; it is offered in %v, when no monitor offers the one before any more", o.again.Round(time.Millisecond))
	}
	if allowed && s.Election.Role == election.Settling && c.Name != m.offered && c.Name != m.promoted {
		switch asked := s.askedSince(s.Election.Since); {
		case !c.Sole:
			allowed = false
			o.reason = fmt.Sprintf("%s; it is not offered before this monitor has settled", c.Reason)
		case !asked:
			allowed, o.again = false, contestPause
			o.reason = fmt.Sprintf("%s; it is not offered before all servers have been asked again: others may have moved the primary until now", c.Reason)
		}
	}
	for i := range s.Rows {
		r := &s.Rows[i]
		if r.PrimaryLock.State == locks.Self && (!allowed || s.Servers[i].Name != c.Name) {
			o.unpublish = append(o.unpublish, s.Servers[i].Name)
		}
	}
	if !allowed {
		m.offered = ""
		return o, m
	}
	i := snapshot.Index(s.Servers, c.Name)
	r := s.Rows[i]
	o.deadline = s.Servers[i].SentAt + s.Timing.Lease
	if s.Election.Tally.Mode != election.None {
		o.deadline = min(o.deadline, s.Election.Lease)
		if r.ServerLock.State == locks.Self && r.PrimaryLock.State == locks.Free {
			o.publish = c.Name
		}
		switch {
		case r.PrimaryLock.State == locks.Self:
		case r.PrimaryLock.State == locks.Other:
			o.reason += fmt.Sprintf("; its primary lock is held by %s", r.PrimaryLock.Holder)
		case r.ServerLock.State != locks.Self:
			o.reason += "; its server lock is not ours yet, so that it cannot be published"
		}
		forged := s.Election.Role == election.Primary && (r.PrimaryLock.Forged() || r.ServerLock.Forged())
		if r.PrimaryLock.State != locks.Self && c.Name != m.offered && !forged && !r.Published() && o.publish == "" {
			o.reason += "; not offered before it is published"
			m.offered = ""
			return o, m
		}
	}
	o.unproven = m.unproven
	o.name, m.offered, m.offeredAt, m.until, m.led, m.unproven = c.Name, c.Name, s.Now, o.deadline, true, false
	return o, m
}

// askedSince reports whether what is known of each server was asked at an instant or later.
func (s scene) askedSince(at time.Duration) bool {
	return !slices.ContainsFunc(s.Servers, func(sv topology.Server) bool { return sv.SameAs == "" && sv.SentAt < at })
}

// unproven says why a server that was started again may lack transactions: a
// replica has more, or had when it answered last, or has not answered since. One
// that stays away is waited for as long as a new majority settles.
func unproven(s scene, name string) string {
	i := snapshot.Index(s.Servers, name)
	at := s.Servers[i].StartedAt + snapshot.UptimeError
	if ahead := aheadBefore(lately(s.Servers, i, s.Now, s.Timing), s.before, i); ahead != "" {
		return ahead
	}
	for j, other := range s.Servers {
		if j != i && other.EverSeen && other.SameAs == "" && (!other.Up() || other.SentAt < at) && s.Now < at+s.Timing.Settle {
			return other.Name + " has not said since what it has"
		}
	}
	return ""
}

// lately are servers as if those still answered that have stopped a moment ago, and had done so since server i
// was started: what they have may be back in a moment.
func lately(servers []topology.Server, i int, now time.Duration, t locks.Timing) []topology.Server {
	out := slices.Clone(servers)
	for j, other := range out {
		if !other.Up() && other.SeenAt >= servers[i].StartedAt+snapshot.UptimeError && now < other.SeenAt+t.Settle {
			out[j].Evidence = topology.Answered
		}
	}
	return out
}

func outdatedNow(s scene, name string) bool {
	i := snapshot.Index(s.Servers, name)
	return i >= 0 && s.Servers[i].Evidence == topology.Outdated
}

// overtaken reports whether a server lacks what others have, or another one has all that it
// has and more.
func overtaken(s scene, name string) bool {
	i := snapshot.Index(s.Servers, name)
	return i >= 0 && (s.Servers[i].Evidence == topology.Outdated || (s.Servers[i].ReadOnly == topology.Yes && topology.Overtaken(s.Servers, i) != ""))
}

// aheadBefore names a server that had something, when the tick before asked it, that
// server i lacks by now, "" for none: a server that takes writes seems to be behind
// where it was asked a moment earlier than its replicas. One that the tick before did
// not hear of is taken as it is now.
func aheadBefore(servers, before []topology.Server, i int) string {
	mixed := slices.Clone(servers)
	for j, b := range before {
		if j != i && j < len(mixed) && b.Name == mixed[j].Name && b.Up() && mixed[j].Up() && b.SentAt >= servers[i].StartedAt+snapshot.UptimeError && b.SentAt <= servers[i].SentAt {
			mixed[j] = b
		}
	}
	return topology.Ahead(mixed, i, false)
}

// recentStart is for how long after its start a server counts as started again for a
// monitor that has just been started itself and cannot know what went before.
const recentStart = 10 * time.Minute

// restarted notes whether the server that was the primary before was started
// again since, at a resolution of seconds. A crash can lose what its replicas have
// received: it gets the primary lock back only if none of them is ahead of it. So
// does a server that this monitor has not offered before and that has just been started.
func (m *memory) restarted(s scene, choice string) {
	i := snapshot.Index(s.Servers, choice)
	if i < 0 {
		return
	}
	if !s.Servers[i].Up() && !outdatedNow(s, choice) {
		m.silent = m.silent || choice == m.chosen
		return
	}
	at := s.Servers[i].StartedAt
	if was := m.session; choice == m.chosen && was != 0 && s.seenOver(i) != was {
		m.silent = true // it may have ended and started between two looks, as while a statement elsewhere took long
	}
	switch {
	case choice == m.promoted && m.started == 0:
	case m.started == 0, choice != m.chosen:
		m.unproven = s.Now-at < recentStart
	case at > m.started+snapshot.RestartSlack, m.silent && at+snapshot.RestartSlack > m.answered:
		m.unproven = true
	}
	m.started, m.answered, m.session, m.silent = at, s.Servers[i].SentAt, s.seenOver(i), false
}

// follow accepts the published primary of another monitor: server lock and
// primary lock on it have the same trusted holder, which is not this monitor and
// may have the majority for all that is seen of the other locks, and it is
// writable. It is believed for a lease after it was seen.
func follow(s scene, m memory) (offer, memory) {
	var o offer
	var found []int
	var why []string
	for i := range s.Rows {
		r := &s.Rows[i]
		sv := &s.Servers[i]
		if r.PrimaryLock.State == locks.Self {
			o.unpublish = append(o.unpublish, sv.Name)
		}
		switch {
		case r.Published() && s.Now >= sv.SentAt+s.Timing.Lease:
			why = append(why, fmt.Sprintf("%s carried the primary lock, but has not answered for %v", sv.Name, (s.Now-sv.SentAt).Round(time.Millisecond)))
		case r.Published() && noMajority(s.Election.Tally):
			why = append(why, fmt.Sprintf("%s carries the primary lock of %s, which cannot have the majority: %d of %d votes are free", sv.Name, r.PrimaryLock.Holder, s.Election.Tally.Free, s.Election.Tally.Total))
		case r.Published() && m.mayTakeWrites(s, sv.Name):
			why = append(why, fmt.Sprintf("%s carries the primary lock, but %s, which was offered a moment ago, may still take writes", sv.Name, m.chosen))
		case r.Published() && s.old[sv.Name].left > 0 && (s.old[sv.Name].long || (m.chosen != "" && m.chosen != sv.Name)):
			why = append(why, fmt.Sprintf("%s carries a primary lock that may be old: it was there before the server fell silent, or before this monitor looked, and its holder has sent nothing since; it is believed when it has, or if the lock is still there in %v", sv.Name, s.old[sv.Name].left.Round(time.Millisecond)))
			o.again = s.Timing.Interval * 2 / 9 // no whole part of it: its holder may work at the same instants in each
		case r.Published() && s.Now >= s.followed(i):
			why = append(why, fmt.Sprintf("%s carries the primary lock, but its holder has sent nothing for %v: it may be about to be replaced", sv.Name, (s.Now-s.used[sv.Name].At).Round(time.Millisecond)))
		case r.Published() && acceptsWrites(sv):
			found = append(found, i)
		case r.Published():
			why = append(why, fmt.Sprintf("%s carries the primary lock but is read-only", sv.Name))
		case r.PrimaryLock.Forged():
			why = append(why, fmt.Sprintf("the primary lock on %s is held by %s, which is not trusted", sv.Name, r.PrimaryLock.Holder))
		case r.PrimaryLock.State == locks.Other:
			why = append(why, fmt.Sprintf("the primary lock on %s is held by %s, the server lock by %s", sv.Name, r.PrimaryLock.Holder, describe(r.ServerLock)))
		}
	}
	switch {
	case len(found) == 1:
		i := found[0]
		o.name, o.deadline = s.Servers[i].Name, s.followed(i)
		if left := o.deadline - s.Now; left < s.Timing.Interval+s.Timing.Timeout {
			o.again = max(left/2, s.Timing.Interval/8) // its holder will have used its connection by then
		}
		o.reason = fmt.Sprintf("published by the primary monitor (%s)", s.Rows[i].PrimaryLock.Holder)
		m.restarted(s, o.name)
		m.unproven, m.barredUntil = false, 0 // the primary monitor has decided
		m.publisher = s.Rows[i].ServerLock.Holder.ConnectionID
		m.chosen, m.offered, m.followed, m.vanished = o.name, o.name, true, 0
		return o, m
	case len(found) > 1:
		why = append(why, fmt.Sprintf("%d servers carry a primary lock", len(found)))
	case len(why) == 0:
		why = append(why, "no primary is published: "+unpublished(s))
	}
	o.reason = strings.Join(why, "; ")
	if m.offered != "" && m.vanished == 0 {
		m.vanished = s.Now
	}
	grace := min(handover, s.Timing.Interval/4)
	if i := snapshot.Index(s.Servers, m.offered); len(found) == 0 && i >= 0 && m.followed && s.Now < m.vanished+grace &&
		(s.Rows[i].ServerLock.State != locks.Other || s.Rows[i].ServerLock.Holder.ConnectionID != m.publisher) &&
		s.Servers[i].Writable() && s.Rows[i].Answered && s.Rows[i].PrimaryLock.State == locks.Free {
		o.name, o.deadline = m.offered, min(m.vanished+grace, m.until)
		o.reason = "its primary lock has just been released, and it is writable: whoever takes over publishes it"
		o.again = contestPause
		return o, m
	}
	m.offered = ""
	if m.vanished != 0 && s.Now-m.vanished < 2*s.Timing.Interval {
		// Whoever takes over publishes soon: look often at first, then less.
		o.again = max((s.Now-m.vanished)/2, 20*time.Millisecond)
	}
	return o, m
}

// acceptsWrites reports whether a published server is writable. Whether it may be the primary although it
// lacks transactions is for the primary monitor to decide.
func acceptsWrites(sv *topology.Server) bool {
	return sv.Writable() || (sv.Evidence == topology.Outdated && sv.ReadOnly == topology.No)
}

// followed is until when server i may be offered, which another monitor has published.
func (s scene) followed(i int) time.Duration {
	used, known := s.used[s.Servers[i].Name]
	if !known {
		return s.Servers[i].SentAt + s.Timing.Lease
	}
	return s.Timing.Followed(s.Servers[i].SentAt, used)
}

// mayTakeWrites reports whether another server than the one named was offered until
// less than a wait_timeout ago and is neither seen to be read-only nor refuses
// connections. Such a primary is not replaced: one that is silent has been so for
// longer when it is. So the lock on the other server is stale, and gone when its
// session has idled out.
func (m memory) mayTakeWrites(s scene, name string) bool {
	i := snapshot.Index(s.Servers, m.chosen)
	if i < 0 || m.chosen == name || m.offeredAt == 0 || s.Now-m.offeredAt >= s.Timing.WaitTimeout {
		return false
	}
	sv := s.Servers[i]
	return sv.Writable() || (!sv.Up() && sv.Evidence != topology.Refused)
}

// noMajority reports whether nobody but this monitor can have the majority, since so
// many locks are seen to be free. A primary lock that is seen all the same is
// stale: its server stood still, say, while its holder was replaced.
func noMajority(t election.Tally) bool {
	return t.Mode == election.MajorityOfAll && t.Free+t.Held > t.Total-t.Needed
}

// handover is how long a secondary goes on offering a writable server whose
// primary lock was released, so that a change of primary monitor is not seen as
// a loss of the primary; a quarter of an interval where that is less. A lock that
// its holder gave up while it kept the server lock is no change of monitor. It is far below Notice, for which every failover waits.
const handover = 100 * time.Millisecond

// unpublished says what a secondary knows about why nothing is published.
func unpublished(s scene) string {
	c := topology.ChoosePrimary(s.Servers, s.Graph, "")
	holders := 0
	for _, r := range s.Rows {
		if r.ServerLock.State == locks.Other {
			holders++
		}
	}
	if holders == 0 {
		return "no other monitor holds a server lock; as far as this one can see, " + c.Reason
	}
	return fmt.Sprintf("other monitors hold %d server locks and have published none; as far as this one can see, %s", holders, c.Reason)
}

func describe(l locks.Lock) string {
	if l.State == locks.Other {
		return l.Holder.String()
	}
	return "nobody"
}

func (m *memory) status() snapshot.Primary {
	return snapshot.Primary{Current: m.chosen, Advertised: m.offered, Led: m.led, Unverified: m.unproven}
}
