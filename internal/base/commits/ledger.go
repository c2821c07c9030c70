package commits

import (
	"cmp"
	"errors"
	"math"
	"time"
)

// ErrRefused marks an error from a server that is running, such as "too many connections".
var ErrRefused = errors.New("the server refused the query")

// ErrStopping marks an error from a server that is shutting down, or no longer listens.
var ErrStopping = errors.New("the server is shutting down")

// reading is the answer to a query that was sent at a known time.
type reading struct {
	Status
	at time.Time
}

// Ledger works out up to when every commit that the primary has confirmed is on a replica. It does no I/O.
type Ledger struct {
	// Path is measured by whoever sends the queries.
	Path Path

	// Replies that arrived before safeUntil may be passed on, unless they arrived before voidUntil.
	safeUntil, voidUntil time.Time
	// startedBy is the latest time at which the server can have started, by the last reading.
	startedBy time.Time
	// stalled is true while commits wait or are killed, and none is acknowledged.
	stalled bool
	// stopping is true from the first sign of a shutdown until the server answers again. No reply can be checked meanwhile.
	stopping bool

	// distrust is true from a stall until a replica has received what was logged, if the server does not count kills.
	// Acknowledgements are taken for kills meanwhile. misread is how many have been.
	distrust bool
	misread  uint64

	last reading
	// doubt is the oldest reading with unacknowledged commits that no replica is known to have, and lastKill the newest.
	doubt, lastKill *reading
	// troubleSince is the first reading since the last acknowledgement that showed a waiting or killed commit.
	troubleSince time.Time
	// refused is true while the server rejects the query. The monitor's probes then take its place, one at a time.
	refused bool
	probe   *reading
	// refusedAt is when the last rejected query was sent.
	refusedAt time.Time
}

// Record takes in the answer to a query that was sent at one time and answered at another.
func (l *Ledger) Record(c Status, sent, answered time.Time) {
	before := l.last
	uptime := time.Duration(min(c.Uptime, math.MaxInt32)) * time.Second
	started := answered.Add(-max(uptime-time.Second, 0))
	if c.Uptime < before.Uptime || uptime+time.Second < sent.Sub(before.at) {
		// The server has started since the last reading. Recovery may have removed what earlier replies confirm.
		*l, before = Ledger{Path: l.Path, voidUntil: l.voidUntil}, reading{}
		if started.After(l.voidUntil) {
			l.voidUntil = started
		}
	}
	l.startedBy = started
	// A shutdown or a lack of memory causes a fallback that nobody has asked for. Its commits are counted like killed ones.
	c.Lossless = c.Lossless && (!c.FellBack || before.Lossless)
	c = l.recount(c, before.Status)
	reset := c.Acknowledged < before.Acknowledged || c.Unacknowledged < before.Unacknowledged
	killed := reset || c.Unacknowledged != before.Unacknowledged
	l.last, l.refused, l.stopping, l.probe = reading{c, sent}, false, false, nil
	if killed {
		l.lastKill = new(l.last)
	}
	switch {
	case !c.Lossless:
		if before.Lossless && (killed || l.doubt != nil) {
			l.voidUntil = answered
		}
		l.doubt = nil
	case reset, killed && l.doubt == nil:
		l.doubt = l.lastKill
	}
	l.noteStall(before.Status, killed)
}

// noteStall compares the last reading with the one before.
func (l *Ledger) noteStall(before Status, killed bool) {
	c, sent := l.last.Status, l.last.at
	trouble := c.Lossless && (c.Waiting > 0 || (killed && before.Lossless))
	if c.Acknowledged != before.Acknowledged || (!trouble && l.doubt == nil) {
		l.troubleSince, l.stalled = time.Time{}, false
	}
	switch {
	case trouble && l.troubleSince.IsZero():
		l.troubleSince = sent
	case trouble && sent.Sub(l.troubleSince) >= l.Path.Stall():
		l.stalled, l.distrust = true, l.distrust || !c.CountsKills && c.Waiting > 0
	}
}

// Distrust takes in a stall that the probes have shown to a caller who was not reading the counters meanwhile. If the server
// does not count kills, the last reading may have some among its acknowledgements.
func (l *Ledger) Distrust() {
	if l.last.CountsKills || !l.last.Lossless {
		return
	}
	l.distrust, l.lastKill = true, new(l.last)
	l.doubt = cmp.Or(l.doubt, l.lastKill)
}

// recount moves the acknowledgements that may have been kills to the other counter.
func (l *Ledger) recount(c, before Status) Status {
	switch counted := before.Acknowledged + l.misread; {
	case c.Acknowledged < counted: // the counters were reset
		l.misread = 0
	case l.distrust:
		l.misread += c.Acknowledged - counted
	}
	c.Acknowledged, c.Unacknowledged = c.Acknowledged-l.misread, c.Unacknowledged+l.misread
	return c
}

// Fail takes in a query without an answer.
func (l *Ledger) Fail(err error, sent, now time.Time) {
	refused := errors.Is(err, ErrRefused)
	if l.stopping = errors.Is(err, ErrStopping) || l.stopping && !refused; l.stopping {
		l.voidUntil = now
	}
	if refused && !l.refused { // the probes would not show a restart before this
		l.voidUntil, l.stalled = now, false
	}
	if refused {
		l.Refuse(sent)
	} else {
		l.refused, l.probe = false, nil
	}
}

// Refuse takes in a rejected query from a caller who knows that the server has not restarted.
func (l *Ledger) Refuse(sent time.Time) { l.refused, l.refusedAt = true, sent }

// settle advances safeUntil. Commits wait in the order of the binary log, so an acknowledgement also covers
// every commit that was killed before it.
func (l *Ledger) settle(r *Replication) {
	for l.doubt != nil && (l.last.Acknowledged > l.doubt.Acknowledged || r.Has(l.doubt.Logged)) {
		l.advance(l.doubt.at)
		l.distrust = false
		if l.doubt == l.lastKill {
			l.doubt = nil
		} else {
			l.doubt = l.lastKill
		}
	}
	if l.doubt == nil {
		l.advance(l.last.at)
	}
	if l.refused && l.probe == nil {
		l.probe = &reading{Logged: r.Logged, at: r.LoggedAt}
	}
	if l.probe != nil && r.Has(l.probe.Logged) {
		l.advance(l.probe.at)
		l.probe = nil
	}
}

func (l *Ledger) advance(to time.Time) {
	if to.After(l.safeUntil) {
		l.safeUntil = to
	}
}
