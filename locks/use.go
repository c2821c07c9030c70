package locks

import (
	"math"
	"time"
)

// Use is what a follower knows of when the holder of a lock has used its connection last.
type Use struct {
	// At is when the server has read what the holder sent last, or before that.
	At time.Duration
	// Sent is when the holder sent it, or before that. It can have lain there while the
	// server stood still, for longer than anybody has noticed.
	Sent time.Duration
}

// Unused is an instant before all that matters.
const Unused = time.Duration(math.MinInt64 / 2)

// IdleResolution is how much a server can be wrong in when it has read something.
const IdleResolution = 50 * time.Millisecond

// Uses follows how one holder uses its connection to a server. The zero value has seen
// nothing.
type Uses struct {
	last    Use
	answers [32]answer // the last ones, the newest first: of a second and more
	known   int
	// statement is the last one of the holder, zero where not known.
	statement uint64
}

// answer is when a server was asked, when it had answered, and what the last statement of
// the holder was.
type answer struct {
	sentAt, doneAt time.Duration
	statement      uint64
	heartbeat      bool
	// holder is the connection that had the server lock.
	holder uint64
}

// UsedAt is when the connection of the other holder of the server lock was used last, or
// before that, as the row shows it. Where the row does not say so, ok is false.
func (r Row) UsedAt() (at time.Duration, ok bool) {
	if !r.Answered || r.Idle < 0 {
		return Unused, false
	}
	return r.SentAt - r.Idle - r.Idle/100, true // the server's clock may go slower than this one
}

// Forget begins anew with another holder.
func (u *Uses) Forget() { u.last, u.statement = Use{Unused, Unused}, 0 }

// Last is when the holder has used its connection last.
func (u *Uses) Last() Use { return u.last }

// Note takes in what a row says of when the holder has used its connection. A server that
// runs reads what has arrived: what it has read after an answer had not arrived when the
// question was sent.
func (u *Uses) Note(r Row) {
	at, known := r.UsedAt()
	if !known || (r.Statement != 0 && r.Statement == u.statement) {
		return
	}
	u.statement = r.Statement
	u.last.At = max(u.last.At, at)
	for _, a := range u.answers[:u.known] {
		tookOver := r.Published() && a.holder != r.ServerLock.Holder.ConnectionID // it has published in a later round trip
		if a.heartbeat && !r.Heartbeat && !tookOver {
			continue // the holder may have been in the same batch of statements then
		}
		if a.doneAt+IdleResolution < at && (r.Statement == 0 || a.statement != r.Statement) {
			u.last.Sent = max(u.last.Sent, a.sentAt)
		}
	}
}

// Answered takes in that the server has answered, after what the answer says was noted.
// While the holder's connection works nothing can be said of what it reads next.
func (u *Uses) Answered(r Row) {
	if r.Working {
		return
	}
	if u.known > 0 && u.answers[0].sentAt == r.SentAt {
		return // it is the answer from before
	}
	if u.known < 2 || u.answers[0].sentAt-u.answers[1].sentAt >= IdleResolution {
		copy(u.answers[1:], u.answers[:])
		u.known = min(u.known+1, len(u.answers))
	}
	u.answers[0] = answer{r.SentAt, max(r.SentAt, r.DoneAt), r.Statement, r.Heartbeat, r.ServerLock.Holder.ConnectionID}
}
