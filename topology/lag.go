package topology

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Lag is how far a replica is behind.
type Lag struct {
	Known  bool
	Behind time.Duration
	// Least is set if the replica lacks transactions that were written at an unknown time, such as before
	// the first position that is remembered. It may then be further behind than Behind.
	Least bool
	// Source is "gtid" where it was measured from positions, else
	// "seconds_behind".
	Source string
	// unbounded is set if the replica is behind, and nothing suggests by how much at most.
	unbounded bool
}

// exceeds reports whether a replica cannot be taken to be within a limit.
func (l Lag) exceeds(limit time.Duration) bool { return l.unbounded || l.Known && l.Behind > limit }

// beats is how many positions of the primary are remembered.
const beats = 128

type beat struct {
	at  time.Duration
	pos gtid.Position
	// late is set for the first position after a promotion or a crash, which may include writes from before the outage.
	late bool
}

// LagTracker measures lag from GTID heartbeats: it remembers which position the
// primary had reached when, and a replica is behind by the age of the oldest
// position that it lacks. The resolution is one tick. It needs no heartbeat
// table, and works where Seconds_Behind_Master is NULL or says zero because the
// replica hears nothing.
//
// If a replica lacks even the oldest remembered position, as after a daemon's start, that age is only a lower bound, and
// Seconds_Behind_Master counts if it is higher. If that is NULL, or more than a second below the bound, the replica counts
// as lagging until it has reached the position. The router's Eventual level accepts no lower bound. Without GTIDs, the lag
// is Seconds_Behind_Master.
//
// The zero value is ready. It is not safe for concurrent use.
type LagTracker struct {
	primary string
	ring    []beat // each position has all of the one before
}

// Note records the position of the primary, which was sampled at an instant. The positions of
// earlier primaries stay valid, as far as this one has them. An empty name forgets all.
func (t *LagTracker) Note(primary string, pos gtid.Position, at time.Duration) {
	late := primary != t.primary
	if t.primary = primary; primary == "" || late && pos.IsEmpty() {
		t.ring = nil
	}
	if primary == "" || pos.IsEmpty() {
		return
	}
	for n := len(t.ring); n > 0 && !reached(pos, t.ring[n-1].pos); n-- {
		t.ring, late = t.ring[:n-1], true // lost in a crash or a failover: nobody lags for want of that
	}
	if n := len(t.ring); n > 0 && t.ring[n-1].pos.Equal(pos) {
		return // nothing new: the beat that first showed it stands
	}
	if len(t.ring) == beats {
		t.ring = append(t.ring[:0], t.ring[beats/2:]...)
	}
	t.ring = append(t.ring, beat{at, pos, late})
}

// Measure returns the lag of a replica at an instant. A replica that has all of
// the newest position known lags by nothing. The lag of one that does not answer is unknown.
func (t *LagTracker) Measure(s Server, now time.Duration) Lag {
	if !s.Up() {
		return Lag{}
	}
	reported := reportedLag(&s)
	if len(t.ring) == 0 || s.CurrentPos.IsEmpty() {
		reported.unbounded = !reported.Known && slices.ContainsFunc(s.Replication, func(r Replication) bool { return s.Unapplied(&r) > 0 })
		return reported
	}
	oldest := len(t.ring) // of those that it lacks
	for oldest > 0 && !reached(s.CurrentPos, t.ring[oldest-1].pos) {
		oldest--
	}
	if oldest == len(t.ring) {
		return Lag{Known: true, Source: "gtid"}
	}
	lacked := t.ring[oldest]
	lag := Lag{Known: true, Behind: max(now-lacked.at, 0), Least: oldest == 0 || lacked.late, Source: "gtid"}
	switch {
	case !lag.Least:
	// The server counts whole seconds. It reports too little if it has not even received what it lacks.
	case reported.Known && s.SentAt-lacked.at <= reported.Behind+time.Second:
		lag.Behind, lag.Source = max(lag.Behind, reported.Behind), reported.Source
	default:
		lag.unbounded = oldest == 0
	}
	return lag
}

// reportedLag is the lag of a server's worst channel, by its own account.
func reportedLag(s *Server) (worst Lag) {
	for _, r := range s.Replication {
		if r.SecondsBehind != Yes {
			return Lag{}
		}
		if d := time.Duration(min(r.Seconds, 1<<30)) * time.Second; !worst.Known || d > worst.Behind {
			worst = Lag{Known: true, Behind: d, Source: "seconds_behind"}
		}
	}
	return worst
}

func reached(pos, target gtid.Position) bool {
	for g := range target.All() {
		if own, ok := pos.Get(g.Domain); !ok || own.Seq < g.Seq {
			return false
		}
	}
	return pos.Set().Contains(target.Set())
}
