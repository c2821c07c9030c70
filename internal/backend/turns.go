package backend

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// Lead tells the fleet whether this monitor is the primary monitor, which has a reserve of connections and tests the
// logins of the primary. It must be called in every tick, from the goroutine that calls Observe. It is for package monitor.
func (f *Fleet) Lead(leads bool, primary string) {
	f.secondary = !leads
	for _, p := range f.probers {
		p.turns.SetPlan(allowance.PlanOf(leads, p.srv.Name == primary))
		if row := p.lockRow(); row.Answered {
			p.turns.MarkOverdue(f.cfg.Now() - row.SentAt + slowAfter(f.cfg.Timing.Timeout))
		}
		watched := leads && p.srv.Name == primary
		if p.spaceWatch.active.Store(watched); watched {
			p.watchLogins()
			p.watchSpace()
		}
	}
}

// slowAfter is from when on a query seems to hang, so that others no longer wait behind it.
func slowAfter(timeout time.Duration) time.Duration { return timeout / 4 }

// lookCounted is look. If a follower's probe times out, its connection still counts, so that a stalled server gets no second
// one. That ends when the server closes the side connection, which shows that only the probe hangs. A connection that may
// hold a vote is always cut.
func (p *prober) lookCounted(ctx context.Context) (topology.Server, locks.Row, error) {
	if last := p.lockRow(); last.ServerLock.State != locks.Other || last.PrimaryLock.State == locks.Self {
		return p.look(ctx)
	}
	conn := p.sess.net
	conn.cuts.Store(false)
	server, row, err := p.look(ctx)
	if err == nil || errors.Is(err, errNoSpace) || isUnparsed(err) {
		conn.cuts.Store(true)
		return server, row, err
	}
	sideEnded := p.sideLimit.NextEnd()
	_ = conn.Close()
	p.f.wg.Go(func() {
		select {
		case <-sideEnded:
		case <-time.After(p.f.cfg.Timing.WaitTimeout):
		case <-p.gone:
		}
		_ = conn.counted.Cut()
	})
	return server, row, err
}

// turn is the right to use one side connection at a time.
type turn struct {
	p       *prober
	purpose allowance.Purpose
	held    *allowance.Turn
	// unclaim, unless nil, lets the statement of the turn be sent again.
	unclaim func()
	// conn is the last connection of the turn; nil if there is none, or if it has been left for the next turn.
	conn *allowance.Conn
}

// awaitTurn queues for a side connection. The caller calls release.
func (p *prober) awaitTurn(ctx context.Context, purpose allowance.Purpose) (*turn, error) {
	ctx, cancel := context.WithTimeout(ctx, queueLimit(purpose, p.f.cfg.Timing.Timeout))
	defer cancel()
	await := p.turns.Await
	if allowance.WritesState(ctx) && p.stateWrites.Load() > 1 { // the earlier write may hang, and then this one will
		await = p.turns.AwaitYielding
	}
	held, err := await(ctx, purpose)
	if err != nil {
		return nil, err
	}
	return &turn{p: p, purpose: purpose, held: held}, nil
}

// queueLimit is how long a query waits for its turn before it is skipped.
func queueLimit(purpose allowance.Purpose, timeout time.Duration) time.Duration {
	switch purpose {
	case allowance.Operation:
		return timeout / 2
	case allowance.WriteProbe:
		return writeLimit(timeout)
	case allowance.Scan:
		return scanLimit
	default:
		return 3 * timeout // all checks are due together at the start
	}
}

// release ends the turn once the server has ended its connection, so that a query that hangs uses up only the share of
// its own purpose.
func (t *turn) release() {
	if t.conn == nil {
		t.done()
		return
	}
	t.conn.AfterEnd(t.done)
}

func (t *turn) done() {
	t.held.Done()
	if t.unclaim != nil {
		t.unclaim()
	}
}

// through returns a server whose connections belong to the turn.
func (t *turn) through(srv Server) Server {
	srv.limit, srv.turn = t.p.sideLimit, t
	return srv
}

// adopt makes a session that of the turn. An operation's abandoned statement is cut off: the rest of its batch must not
// run, and the next statement may be the one that ends the stall.
func (t *turn) adopt(s *session) {
	t.conn = s.net.counted
	s.net.cuts.Store(t.purpose == allowance.Operation)
}

// testLogin logs in and out again in the turn of a check.
func (p *prober) testLogin(ctx context.Context, srv Server) error {
	t, err := p.awaitTurn(ctx, allowance.Check)
	if err != nil {
		return err
	}
	defer t.release()
	return LogIn(ctx, t.through(srv), p.f.cfg.Timing.Timeout)
}
