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
	// the first position that is remembered or during a gap in the probes. It may then be further behind than Behind.
	Least bool
	// Source is "gtid" where it was measured from positions, else
	// "seconds_behind".
	Source string
	// unbounded is set if the replica is behind, and nothing suggests by how much at most.
	unbounded bool
}

// exceeds reports whether a replica cannot be taken to be within a limit.
func (l Lag) exceeds(limit time.Duration) bool { return l.unbounded || l.Known && l.Behind > limit }

const (
	// beats is how many positions of the primary are remembered. The oldest sparseBeats of them are thinned out.
	beats       = 160
	sparseBeats = 48
	// gapIntervals is how many intervals without a probe of the primary make a gap.
	gapIntervals = 2
	// reconnectsWithin is how long after the start of a primary its replicas may report no lag although they keep up.
	reconnectsWithin = 30 * time.Second
	// promotionIntervals is how many intervals can pass between the last probe of a read-only successor and its first as the primary.
	promotionIntervals = 10
)

type beat struct {
	at  time.Duration
	pos gtid.Position
	// late is set if the position may include writes from long before: after a promotion, a crash or a gap in the probes.
	late bool
	// unseen is the length of that gap, unless the primary has just been promoted or restarted.
	unseen time.Duration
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
// What the primary wrote during a gap in the probes also gives only a lower bound. Seconds_Behind_Master then tells a replica that
// has kept up from one that has not. Without a credible report, the lag counts from the start of the gap.
//
// The zero value is ready. It is not safe for concurrent use.
type LagTracker struct {
	primary string
	ring    []beat // each position has all of the one before
	// seenAt is when the primary was last sampled. interval is zero unless Observe is in use.
	seenAt, interval time.Duration
	// readOnlyAt is when Measure last saw each server read-only. Its writes as a primary are younger than that.
	readOnlyAt map[string]time.Duration
}

// Observe is Note for a primary that is probed at an interval. It also accounts for probes that are late or missing.
func (t *LagTracker) Observe(primary *Server, interval time.Duration) {
	next := beat{at: primary.SentAt, pos: primary.BinlogPos}
	switch t.interval = interval; {
	case primary.Name != t.primary && !t.missedPromotion(primary):
	case !t.inGap(next.at):
		next.at = min(next.at, t.seenAt+interval) // routers rely on no write being more than an interval older than its beat
	case primary.StartedAt > max(t.seenAt, next.at-reconnectsWithin):
		next.late = true
	default:
		next.late, next.unseen = true, next.at-t.seenAt
	}
	t.seenAt = primary.SentAt
	t.addBeat(primary.Name, next)
}

// missedPromotion reports whether a new primary may have taken writes for long. After a mere outage, no replica is far behind.
func (t *LagTracker) missedPromotion(primary *Server) bool {
	at, seen := t.readOnlyAt[primary.Name]
	return seen && t.primary != "" && primary.SentAt-at > promotionIntervals*t.interval
}

func (t *LagTracker) noteReadOnly(s *Server) {
	if t.interval == 0 || s.ReadOnly != Yes {
		return
	}
	if t.readOnlyAt == nil {
		t.readOnlyAt = map[string]time.Duration{}
	}
	t.readOnlyAt[s.Name] = s.SentAt
}

func (t *LagTracker) inGap(now time.Duration) bool {
	return t.interval > 0 && now-t.seenAt > gapIntervals*t.interval
}

// Note records the position of the primary, which was sampled at an instant. The positions of
// earlier primaries stay valid, as far as this one has them. An empty name forgets all.
func (t *LagTracker) Note(primary string, pos gtid.Position, at time.Duration) {
	t.addBeat(primary, beat{at: at, pos: pos})
}

func (t *LagTracker) addBeat(primary string, next beat) {
	promoted := primary != t.primary
	if t.primary = primary; primary == "" || promoted && next.pos.IsEmpty() {
		t.ring = nil
	}
	if primary == "" || next.pos.IsEmpty() {
		return
	}
	next.late = next.late || promoted
	for n := len(t.ring); n > 0 && !reached(next.pos, t.ring[n-1].pos); n-- {
		t.ring, next.late, next.unseen = t.ring[:n-1], true, 0 // lost in a crash or a failover: nobody lags for want of that
	}
	if n := len(t.ring); n > 0 && t.ring[n-1].pos.Equal(next.pos) {
		return // nothing new: the beat that first showed it stands
	}
	if len(t.ring) == beats {
		t.dropBeat(next.at)
	}
	t.ring = append(t.ring, next)
}

// dropBeat forgets the old position that says the least for its age, so that the lag of a stuck replica keeps growing.
func (t *LagTracker) dropBeat(now time.Duration) {
	blur := func(i int) float64 {
		return float64(t.ring[i+1].at-t.ring[i-1].at) / float64(max(now-t.ring[i+1].at, 1))
	}
	least := 1
	for i := 2; i < sparseBeats; i++ {
		if blur(i) < blur(least) {
			least = i
		}
	}
	t.ring = slices.Delete(t.ring, least, least+1)
	t.ring[least].late, t.ring[least].unseen = true, 0
}

// Measure returns the lag of a replica at an instant. A replica that has all of
// the newest position known lags by nothing, unless it has a backlog during a gap. The lag of one that does not answer is unknown.
func (t *LagTracker) Measure(s Server, now time.Duration) Lag {
	if !s.Up() {
		return Lag{}
	}
	t.noteReadOnly(&s)
	reported := reportedLag(&s)
	if len(t.ring) == 0 || s.CurrentPos.IsEmpty() {
		reported.unbounded = !reported.Known && hasBacklog(&s)
		return reported
	}
	oldest := t.findOldestLacked(s.CurrentPos)
	if oldest == len(t.ring) {
		if t.inGap(now) && reported.Known && hasBacklog(&s) {
			reported.Behind = min(reported.Behind, now-t.seenAt)
			return reported
		}
		return Lag{Known: true, Source: "gtid"}
	}
	lacked := t.ring[oldest]
	lag := Lag{Known: true, Behind: max(now-lacked.at, 0), Least: oldest == 0 || lacked.late, Source: "gtid"}
	switch {
	case !lag.Least:
	// The server counts whole seconds. It reports too little if it has not even received what it lacks.
	case reported.Known && s.SentAt-lacked.at <= reported.Behind+time.Second:
		if lacked.unseen > 0 && oldest > 0 { // a replica's clock can be wrong
			reported.Behind = min(reported.Behind, lag.Behind+lacked.unseen)
		}
		lag.Behind, lag.Source = max(lag.Behind, reported.Behind), reported.Source
	case oldest == 0:
		lag.unbounded = true
	case lacked.unseen > 0:
		lag.Behind, lag.Least = lag.Behind+lacked.unseen, false
	}
	return lag
}

// Overdue reports whether a delayed replica is known to be behind by more than a limit, which includes its delay.
//
// Measure errs on the high side, to protect readers, and for a delayed replica such an error can last as long as the delay. So
// only the age of a position counts here, and the replica's own report unless it is waiting out the delay: meanwhile, a
// parallel replica can count from the last transaction that it applied, however long the primary was idle after that.
func (t *LagTracker) Overdue(s *Server, limit, now time.Duration) bool {
	if i := t.findOldestLacked(s.CurrentPos); i < len(t.ring) && !s.CurrentPos.IsEmpty() && now-t.ring[i].at > limit {
		return true
	}
	waits := slices.ContainsFunc(s.Replication, func(r Replication) bool { return r.Delaying })
	return !waits && reportedLag(s).exceeds(limit)
}

// findOldestLacked returns the index of the oldest beat that a position lacks, or the length of the ring if it has all.
func (t *LagTracker) findOldestLacked(pos gtid.Position) int {
	oldest := len(t.ring)
	for oldest > 0 && !reached(pos, t.ring[oldest-1].pos) {
		oldest--
	}
	return oldest
}

func hasBacklog(s *Server) bool {
	return slices.ContainsFunc(s.Replication, func(r Replication) bool { return s.Unapplied(&r) > 0 })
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
