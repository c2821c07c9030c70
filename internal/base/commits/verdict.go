package commits

import (
	"errors"
	"fmt"
	"time"
)

// ReadGap is the least time between two queries for a reply that is waiting.
const ReadGap = 10 * time.Millisecond

// MinRestart is less than any server needs from its end to its first greeting.
const MinRestart = 100 * time.Millisecond

var errVoid = errors.New("the primary has stopped or restarted, refused the monitor's account or turned semi-sync off")

// Overdue is the error of a reply that has waited in vain.
func Overdue(waited time.Duration) error {
	return fmt.Errorf("no replica is known to have all that the primary has confirmed (waited %v)", waited)
}

// Verdict is what connections need of a Ledger. It is never changed.
type Verdict struct {
	// Active is false if the primary's commits are not lossless anyway.
	Active bool
	// Stalled is true while even a fast reply can confirm a commit that was not acknowledged.
	Stalled bool
	// Calm is true if the last reading has shown no commit that waits, and none that a replica may lack.
	Calm bool
	// OldDoubt is true while the first reading doubts every unacknowledged commit since the server's start.
	OldDoubt bool
	// Waiting is true if the last reading has shown a commit that waits.
	Waiting bool
	// Refused is true while the server rejects the query. Alone is true if MySQL then has too few replicas.
	Refused, Alone bool
	// ReadAt is when the last answered query was sent, and RefusedAt the last rejected one.
	ReadAt, RefusedAt time.Time
	Path              Path

	safeUntil, voidUntil, startedBy time.Time
}

// Settle takes in what the replicas have, and returns the verdict.
func (l *Ledger) Settle(r *Replication) Verdict {
	l.settle(r)
	return Verdict{
		Active:  (l.last.Lossless || l.last.at.IsZero()) && (!l.refused || r.SemiSync),
		Stalled: l.stalled || l.stopping || l.last.Alone && !l.refused,
		Calm:    !l.refused && l.doubt == nil && l.last.Waiting == 0, OldDoubt: l.doubt != nil && l.troubleSince.IsZero(),
		Waiting: l.last.Waiting > 0, Refused: l.refused, Alone: l.refused && r.Alone,
		ReadAt: l.last.at, RefusedAt: l.refusedAt, Path: l.Path,
		safeUntil: l.safeUntil, voidUntil: l.voidUntil, startedBy: l.startedBy,
	}
}

// Suspects reports whether a reply has to be checked, given how long the server has taken for it.
// During a stall, a commit can join a group just before the leader of that group is killed.
func (v *Verdict) Suspects(took time.Duration) bool { return v.Stalled || took >= v.Path.Slow() }

// Judge reports whether a reply that arrived at some time may be passed on. With an error it never may. Otherwise it has to
// wait for a newer verdict.
func (v *Verdict) Judge(arrived time.Time) (safe bool, _ error) {
	if !arrived.After(v.voidUntil) {
		return false, errVoid
	}
	return arrived.Before(v.safeUntil) || !v.Active, nil
}

// Covers reports whether the server has been queried too recently to have restarted before a greeting. A refusal counts,
// so that a problem with the monitor's account does not delay every client.
func (v *Verdict) Covers(greeted time.Time) bool {
	return greeted.Sub(v.ReadAt) < MinRestart || greeted.Sub(v.RefusedAt) < MinRestart
}

// SameRun reports whether a server is known not to have restarted between a probe and a greeting.
func (v *Verdict) SameRun(probed, greeted time.Time) bool {
	return greeted.Sub(probed) < MinRestart || v.Covers(greeted) && probed.After(v.startedBy)
}
