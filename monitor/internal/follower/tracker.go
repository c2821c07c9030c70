package follower

import (
	"time"

	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// Evidence is what earlier observations say about the publication on one server.
type Evidence struct {
	// Doubt is how much longer the publication may be a stale one; zero if it is known to be live.
	Doubt time.Duration
	// LongAbsence is true if the server was unreachable long enough to have been replaced.
	LongAbsence bool
	// Use is when the publisher last used its connection. It is not known for another program, for a monitor
	// with other timing, or on MySQL.
	Use      locks.Use
	UseKnown bool
	// PledgedUntil is until when the publication may be followed whatever the other fields say: see pledgedUntil.
	PledgedUntil time.Duration
}

// Tracker follows the publishers over time. A frozen server resumes with the locks that it had, until their
// sessions idle out. So a publication is in doubt after every absence, until its holder sends something or a
// wait_timeout has passed. So is the first one that a tracker sees. The zero value is ready.
type Tracker struct {
	// Passive accepts the primary monitor's pledge. A monitor that takes locks does without, because it relies on what it has
	// followed when it takes over.
	Passive bool
	servers map[string]*history
}

// history is what is remembered about one server.
type history struct {
	known, unreachable bool
	// holder is the publishing connection at the last answer, at seenAt. doubted is the one in doubt, or zero.
	holder, doubted uint64
	seenAt          time.Duration
	uses            locks.Uses
	// backAt is when the server answered again, or when the holder's statement from before had ended.
	backAt      time.Duration
	longAbsence bool
	// working is true while the holder runs a statement. rested is true once it has been seen idle since the
	// absence: whatever it runs after that was sent after the absence.
	working, rested bool
	// otherTiming is true if the holder's session has outlived our wait_timeout.
	otherTiming  bool
	pledgedUntil time.Duration
}

// Observe takes in one observation and returns the evidence by server.
func (t *Tracker) Observe(servers []topology.Server, rows []locks.Row, now time.Duration, timing locks.Timing) map[string]Evidence {
	if t.servers == nil {
		t.servers = map[string]*history{}
	}
	var out map[string]Evidence
	for i := range rows {
		r, name := &rows[i], servers[i].Name
		h := t.servers[name]
		if h == nil {
			h = &history{}
			t.servers[name] = h
		}
		if !r.Answered {
			h.unreachable = true
			continue
		}
		first := h.unreachable || !h.known
		h.noteHolder(r, now, timing)
		h.noteActivity(r, first, now, timing)
		e := h.evidence(r, servers[i].Flavor, timing)
		if t.Passive && h.holder != 0 {
			h.pledgedUntil = max(h.pledgedUntil, pledgedUntil(servers, rows, i, timing))
			e.PledgedUntil = h.pledgedUntil
		}
		if e != (Evidence{}) {
			if out == nil {
				out = map[string]Evidence{}
			}
			out[name] = e
		}
	}
	return out
}

// noteHolder puts the publication in doubt if the server has just returned.
func (h *history) noteHolder(r *locks.Row, now time.Duration, t locks.Timing) {
	returned := h.unreachable
	if returned {
		stillInDoubt := h.longAbsence && h.doubted != 0 && h.seenAt < h.backAt+t.WaitTimeout
		usedAt := h.uses.Last().At
		h.longAbsence = stillInDoubt || now-h.seenAt >= t.Notice || (usedAt != locks.Unused && now-usedAt >= t.WaitTimeout)
		h.unreachable, h.doubted, h.backAt = false, h.holder, now
	}
	var holder uint64
	if r.Published() {
		holder = r.PrimaryLock.Holder.ConnectionID
	}
	if h.holder != holder {
		h.holder, h.otherTiming, h.pledgedUntil = holder, false, 0
		h.uses.Forget()
	}
	if returned && h.longAbsence {
		h.doubted = h.holder // it may have taken the lock just before the absence
	}
	if !h.known {
		h.known, h.doubted, h.backAt, h.longAbsence = true, h.holder, now, true
	}
}

// noteActivity ends the doubt once the holder has sent something since the absence.
func (h *history) noteActivity(r *locks.Row, first bool, now time.Duration, t locks.Timing) {
	fresh := r.SentAt > h.seenAt
	if h.doubted != 0 && !h.rested && (r.Working || h.working) {
		h.backAt = now // its next statement may have been queued behind this one
	}
	idle := fresh && !r.Working && r.Idle > locks.IdleResolution
	h.rested = !first && (h.rested || idle)
	usedAt, known := r.UsedAt()
	h.working = r.Working || (known && !first && !fresh)
	if h.holder != h.doubted || (known && h.backAt+locks.IdleResolution < usedAt) {
		h.doubted = 0
	}
	if known && (h.doubted == 0 || h.uses.Last().At == locks.Unused) {
		h.uses.Note(*r)
	}
	if !r.Working && now-h.backAt > time.Second && r.Idle > t.WaitTimeout+time.Second {
		h.otherTiming = true
	}
	h.uses.Answered(*r)
	h.seenAt = r.SentAt
}

func (h *history) evidence(r *locks.Row, flavor topology.Flavor, t locks.Timing) (e Evidence) {
	// Counted from the probe, because the server may have frozen again since.
	if left := h.backAt + t.WaitTimeout - r.SentAt; h.doubted != 0 && left > 0 {
		e.Doubt, e.LongAbsence = left, h.longAbsence
	}
	lockstep := r.Peer == locks.PeerAgrees || r.Peer == locks.PeerDisagrees
	if h.holder != 0 && lockstep && !h.otherTiming && flavor.CountsSilence() {
		e.Use, e.UseKnown = h.uses.Last(), true
	}
	return e
}
