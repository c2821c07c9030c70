package routing

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/routing/internal/statement"
)

// A switchover holds all clients until no session has the mark of presence.MarkRouter. The pool closes its idle sessions.
// One that the application keeps, as in a sql.Conn, only drops its mark, so that it can continue if the switchover is undone.
// During a hold, a session without the mark may only roll back and release its locks.
//
// A new session reads the switchover's phase after taking its mark, and closes if writes are held. A router with a late
// view therefore begins no work unnoticed.

const (
	// sweepEvery is how often a hold looks for kept sessions that are idle.
	sweepEvery = 25 * time.Millisecond
	// recallTime lets a session without state ask about its last statement, as with LAST_INSERT_ID().
	recallTime = 100 * time.Millisecond
)

// enter keeps the sweep off the conn until leave.
func (c *conn) enter() { c.busy <- struct{}{} }

func (c *conn) leave() {
	if c.real != nil {
		c.idleSince = Now()
	}
	<-c.busy
}

// betweenWork reports whether the conn has a session on the primary with no open transaction or result.
func (c *conn) betweenWork() bool {
	return c.real != nil && c.real.pool.write && !c.tx && c.reading == nil && !c.real.inTransaction()
}

// awaitsMarks reports whether a switchover may be waiting for the router's sessions.
func (s *state) awaitsMarks() bool { return s.draining && s.primaryAt >= 0 }

// graceOver reports whether sessions that cannot move to the next primary have had their time to finish.
func (s *state) graceOver() bool { return s.draining && Now()-s.heldSince >= view.DrainTime }

// sweep unmarks the kept sessions that the application is not using.
func (r *Router) sweep() {
	st := r.state.Load()
	if r.closed.Load() || !st.awaitsMarks() {
		return
	}
	r.sweeper.Reset(sweepEvery)
	for _, c := range st.last.writes.borrowers() {
		select {
		case c.busy <- struct{}{}:
		default:
			continue
		}
		if !c.delays(st) {
			<-c.busy
			continue
		}
		go func() {
			defer c.leave()
			_ = c.setMark(false) // the next statement reports the loss of the session
		}()
	}
}

// delays reports whether an idle conn holds up a switchover for nothing.
func (c *conn) delays(st *state) bool {
	if c.real == nil || c.real.unmarked {
		return false
	}
	return c.straggles(st) || c.betweenWork() && (c.used == 0 || !c.real.private && Now()-c.idleSince >= recallTime)
}

// straggles reports whether the other clients have waited long enough for the conn's session.
func (c *conn) straggles(st *state) bool {
	oldTransaction := c.tx && c.real.pool.write && c.reading == nil && st.heldSince-c.begunAt >= presence.MaxHold
	return st.graceOver() && (oldTransaction || c.betweenWork())
}

// setMark takes or drops the session's mark. If that fails, it ends the session, whose mark is then in doubt.
func (c *conn) setMark(marked bool) error {
	rc, query := c.real, c.r.unmarkSQL
	if marked {
		query = c.r.markSQL
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.r.opts.DialTimeout)
	defer cancel()
	_, err := rc.ExecContext(ctx, query, nil)
	if err != nil {
		rc.cut()
	}
	rc.unmarked = !marked || err != nil
	c.forgottenOn, c.forgotten = rc.node(), c.forgotten|statement.Diagnostics
	return err
}

// sitOut makes a session that cannot move wait for the end of a switchover. It returns nil if the next statement may be sent.
func (c *conn) sitOut(ctx context.Context, next statement.Info) error {
	rc := c.real
	if rc == nil || c.used == 0 || next.Unlocks && c.r.state.Load().draining { // the switchover may be waiting for that lock
		return nil
	}
	if !rc.unmarked && c.straggles(c.r.state.Load()) {
		_ = c.setMark(false) // taking the mark again fails too
	}
	if !rc.unmarked {
		return nil
	}
	if err := c.r.awaitSwitchover(ctx); err != nil {
		return err
	}
	if why := c.r.readmit(ctx, rc); why != "" {
		return unsent(rc.node(), why)
	}
	if err := c.setMark(true); err != nil {
		return unsent(rc.node(), "the session ended during a switchover: "+err.Error())
	}
	return nil
}

// awaitSwitchover waits until writes are no longer held, for as long as a new write would.
func (r *Router) awaitSwitchover(ctx context.Context) error {
	var p patience
	for {
		moved, st := r.moved.wait(), r.state.Load()
		if !st.draining || r.closed.Load() {
			return nil
		}
		if !p.start(r, true) {
			return &unavailable{reason: errHeld.Error(), held: p.until - p.began}
		}
		if err := pauseFor(ctx, moved, p.until-Now()); err != nil {
			return fmt.Errorf("%w while waiting for a primary: %w", err, &unavailable{reason: errHeld.Error()})
		}
	}
}
