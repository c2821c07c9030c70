package backend

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// sideIdle is the wait_timeout of the shared connection. The rarest check runs twice in that time.
	sideIdle = 2 * time.Minute
	// loginTestInterval is how often the shared connection is replaced. Only a login shows that the server would
	// still let the monitor in, and only a login gains or loses a global privilege.
	loginTestInterval = time.Minute
	// restingLoginTestInterval applies instead while another monitor gives the all-clear.
	restingLoginTestInterval = time.Hour
)

// ErrShut is in the chain of errors of statements that got no connection of their own from
// a server that runs: its password was changed, say, or all connections are in use.
var ErrShut = errors.New("no new connection")

// sideConn is the connection that the background queries of one server take turns on. It holds no vote.
type sideConn struct {
	// inUse has an element while a query has the connection.
	inUse chan struct{}

	mu      sync.Mutex
	idle    *session
	takenAt time.Duration
	// validFrom rules out the sessions that were opened before it.
	validFrom time.Duration
}

// await reports whether the caller has got the connection. A caller that has a turn does not wait behind a query that seems
// to hang, and an operation hardly waits at all.
func (c *sideConn) await(ctx context.Context, cfg *Config, purpose allowance.Purpose) bool {
	select {
	case c.inUse <- struct{}{}:
		return true
	default:
	}
	patience := slowAfter(cfg.Timing.Timeout)
	if purpose == allowance.Operation {
		patience /= 10
	}
	c.mu.Lock()
	if c.takenAt != 0 {
		patience -= cfg.Now() - c.takenAt
	}
	c.mu.Unlock()
	if deadline, ok := ctx.Deadline(); ok {
		patience = min(patience, time.Until(deadline)/4)
	}
	select {
	case c.inUse <- struct{}{}:
		return true
	case <-time.After(patience):
	case <-ctx.Done():
	}
	return false
}

// take returns the idle session, if any, to the caller that has got the connection.
func (c *sideConn) take(now time.Duration) (s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, c.idle, c.takenAt = c.idle, nil, now
	return s
}

// put ends a use, and keeps a session unless that is nil or has expired.
func (c *sideConn) put(s *session) {
	c.mu.Lock()
	c.idle, c.takenAt = s, 0
	c.mu.Unlock()
	c.expire(0)
	<-c.inUse
}

// expire ends the use of the sessions that were opened before an instant.
func (c *sideConn) expire(before time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.validFrom = max(c.validFrom, before)
	if c.idle != nil && c.idle.openedAt < c.validFrom {
		c.idle.goodbye()
		c.idle = nil
	}
}

// closeIdle makes room for another connection.
func (c *sideConn) closeIdle() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.idle != nil {
		c.idle.goodbye()
		c.idle = nil
	}
}

// loan is one use of a side connection: the shared one, or a temporary one.
type loan struct {
	*session
	turn   *turn
	shared bool
	// keepNew is true if a session that has to be opened becomes the shared one, and keep if the present one is.
	keepNew, keep bool
	// stepAside is set once a safety check has sent a statement.
	stepAside *time.Timer
}

// borrow waits for a turn, and briefly for the shared connection. The caller calls start, and then end.
func (p *prober) borrow(ctx context.Context, purpose allowance.Purpose, share bool) (*loan, error) {
	t, err := p.awaitTurn(ctx, purpose)
	if err != nil {
		return nil, err
	}
	if !share || !p.side.await(ctx, &p.f.cfg, purpose) {
		return &loan{turn: t}, nil
	}
	now := p.f.cfg.Now()
	p.side.expire(p.loginDue(now))
	s := p.side.take(now)
	if s != nil {
		t.adopt(s)
	}
	return &loan{session: s, turn: t, shared: true, keepNew: true, keep: true}, nil
}

// borrowFor is borrow for a statement. That of a safety check can outlast its share of the connections, so it is not sent
// while the server has an earlier copy. It waits for that copy as long as it would for an answer.
func (p *prober) borrowFor(ctx context.Context, purpose allowance.Purpose, statement string, share bool) (*loan, error) {
	if purpose != allowance.Safety {
		return p.borrow(ctx, purpose, share)
	}
	wait, cancel := context.WithTimeout(ctx, p.f.cfg.Timing.Timeout)
	defer cancel()
	unclaim, err := p.turns.Claim(wait, statement)
	if err != nil {
		return nil, err
	}
	l, err := p.borrow(ctx, purpose, share)
	if err != nil {
		unclaim()
		return nil, err
	}
	l.turn.unclaim = unclaim
	return l, nil
}

// loginDue returns the instant before which a login is too old to show that the monitor is let in.
func (p *prober) loginDue(now time.Duration) time.Duration {
	if p.shutOut() {
		return now
	}
	if p.trials.get().inDoubt() {
		return now - privilegeCheck
	}
	due := max(min(now-loginTestInterval, time.Duration(p.unclearAt.Load())), now-restingLoginTestInterval)
	if at := time.Duration(p.f.revokeSeenAt.Load()); at != 0 { // a REVOKE replicates to the possible successors
		due = max(due, min(at, now-privilegeCheck))
	}
	return due
}

// start sends the first query, which must be harmless to repeat: the server may have closed an idle connection.
func (l *loan) start(ctx context.Context, sql string) ([]sqlrows.Table, error) {
	if l.session != nil {
		tables, err := l.send(ctx, sql)
		if survives(err) || ctx.Err() != nil {
			return tables, err
		}
		l.close()
	}
	if err := l.open(ctx); err != nil {
		return nil, fmt.Errorf("connect: %w", err)
	}
	return l.send(ctx, sql)
}

// send lets a safety check step aside if the loan lasts from here on. A slow login does not: the next would be slow too.
func (l *loan) send(ctx context.Context, sql string) ([]sqlrows.Table, error) {
	if t := l.turn; t.purpose == allowance.Safety && l.stepAside == nil {
		l.stepAside = time.AfterFunc(slowAfter(t.p.f.cfg.Timing.Timeout), t.held.StepAside)
	}
	return l.Query(ctx, sql)
}

func (l *loan) open(ctx context.Context) (err error) {
	cfg := &l.turn.p.f.cfg
	ctx, cancel := context.WithTimeout(ctx, cfg.Timing.Timeout)
	defer cancel()
	began := cfg.Now()
	l.keep = false
	if l.session, err = l.turn.connect(ctx); err != nil || !l.keepNew {
		return err
	}
	// Without this lock, lockstepctl server add takes a lasting connection for a monitor that would not follow the change.
	follows := presence.FollowsLock(cfg.Names.Marker, "CONNECTION_ID()")
	tables, err := l.Query(ctx, fmt.Sprintf("SET SESSION wait_timeout=%.0f;DO GET_LOCK(%s,0);"+
		"SHOW GLOBAL STATUS LIKE 'Threads_connected';SHOW GLOBAL VARIABLES LIKE 'max_connections'", sideIdle.Seconds(), follows))
	if err != nil || len(tables) != 2 {
		return err
	}
	connected, _, _ := tables[0].Row(0).Uint("Value")
	limit, _, _ := tables[1].Row(0).Uint("Value")
	l.openedAt, l.keep = began, connected <= limit // the one beyond the limit is reserved for administrators
	return nil
}

// end takes in the error of the last query.
func (l *loan) end(err error) {
	if l.stepAside != nil && survives(err) { // otherwise the server may still be executing the statement
		l.stepAside.Stop()
	}
	var kept *session
	switch {
	case l.session == nil:
	case !survives(err):
		l.close()
	case l.keep && Code(err) != sqlcode.SpecificAccessDenied:
		kept, l.turn.conn = l.session, nil
	default:
		l.goodbye() // also after an SQL error, or the server logs an aborted connection
	}
	if l.shared {
		l.turn.p.side.put(kept)
	}
	l.turn.release()
}

// survives reports whether a connection can still be used after a query with this result.
func survives(err error) bool {
	code := Code(err)
	return err == nil || code != 0 && mariadb.RefusedStatement(code)
}

// connect opens a connection beside the one that holds the locks. That one goes on for as long as
// the server runs, so that only here it is seen that the monitor would not be let in any more.
func (t *turn) connect(ctx context.Context) (*session, error) {
	p := t.p
	began := p.f.cfg.Now()
	if err := p.backoff.refusal(began); err != nil && t.purpose >= allowance.Check {
		return nil, err
	}
	s, err := openSession(ctx, t.through(p.srv), p.f.cfg.Timing.WaitTimeout, "")
	if err == nil {
		t.adopt(s)
		p.noteLogin(s, began, false)
		p.shut.Store(nil)
		p.backoff.reset()
		p.loginHangs.Store(false)
		return s, nil
	}
	if !errors.Is(err, allowance.ErrUsedUp) {
		p.noteUnanswered(began)
	}
	if e := classify(err, false); ctx.Err() != nil || e.Down() || e == topology.ShuttingDown {
		return nil, err
	}
	err = fmt.Errorf("%w: %w", ErrShut, err)
	p.shut.Store(&err)
	p.spares.giveUp()
	p.backoff.refused(err, p.f.cfg.Now(), p.f.cfg.Timing.Timeout)
	return nil, err
}
