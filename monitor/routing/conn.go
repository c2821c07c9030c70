package routing

import (
	"context"
	"database/sql/driver"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/monitor/routing/internal/statement"
)

// connector makes conns of one level. Its address identifies the handle that owns a session.
type connector struct {
	r     *Router
	level Level
	// pin is the only server that the conns go to.
	pin *Node
	// fixed keeps a context from changing the level.
	fixed bool
}

// Connect implements driver.Connector. It connects to no server but for the first
// time, which shows whether one can be had.
func (k *connector) Connect(ctx context.Context) (driver.Conn, error) {
	if k.r.closed.Load() {
		return nil, ErrClosed
	}
	if err := k.level.check(); err != nil {
		return nil, err
	}
	c := &conn{connector: k, serial: k.r.serials.Add(1), busy: make(chan struct{}, 1)}
	if k.r.checker.Load() == nil {
		c.enter()
		defer c.leave()
		// Arguments are converted before it is known where they go.
		_, err := c.ensure(ctx, statement.Replica)
		if errors.Is(err, ErrNoReplica) {
			_, err = c.ensure(ctx, statement.Primary) // what follows may be a write
		}
		c.release()
		if err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Driver implements driver.Connector.
func (k *connector) Driver() driver.Driver { return &mysql.MySQLDriver{} }

// Close implements io.Closer: database/sql calls it when the handle is closed.
func (k *connector) Close() error {
	k.r.closeIdle(func(rc *realConn) bool { return rc.user != nil && rc.user.connector == k && !rc.private })
	return nil
}

// writes reports whether the handle is for the primary alone.
func (k *connector) writes() bool { return k.pin == nil && k.level.kind == kindStrong && k.fixed }

// conn is a connection as database/sql knows it. It goes to a server only from the
// first statement after it is taken from the pool until it is put back: then the
// server is chosen anew.
type conn struct {
	*connector
	serial uint64
	closed atomic.Bool
	// busy guards the fields below against the sweep. A mutex would stop the virtual time of an application's test.
	busy      chan struct{}
	idleSince time.Duration
	real      *realConn
	// reading is the result that is open on the primary.
	reading *primaryRows
	// parked is the replica connection from which the conn moved to the primary.
	parked *realConn
	// last is the pool of the connection that ran the previous statement.
	last *pool
	// used counts statements on real.
	used int
	// forgottenOn is the primary on which a switchover or a check interrupted the conn, and forgotten what its session no longer knows.
	forgottenOn *Node
	forgotten   statement.Memory
	// attempts counts failed attempts at the first statement, hold how long it may wait.
	attempts int
	// repeated is set once that statement has lost its connection after it was sent.
	repeated bool
	hold     patience
	// hadTurn is set once the statement has passed the throttle.
	hadTurn bool
	tx      bool
	begunAt time.Duration
	// wrote are the trackers of statements in the transaction.
	wrote []*Tracker
	// changedRows is set if the transaction has certainly written.
	changedRows bool
}

var _ session = (*conn)(nil)

// maxAttempts bounds how often a first statement is sent again after connections
// that turned out to be dead.
const maxAttempts = 10

// release gives the connection to the server back.
func (c *conn) release() {
	if c.tx {
		c.discard() // begun through Conn.Raw and never ended
	}
	if rc := c.parked; rc != nil && rc.private {
		rc.pool.discard(rc) // the statements that would undo its state went to the primary
	} else if rc != nil {
		rc.pool.give(rc)
	}
	c.parked = nil
	if c.real != nil {
		c.real.pool.give(c.real)
	}
	c.real, c.used, c.tx, c.reading, c.forgottenOn, c.forgotten = nil, 0, false, nil, nil, 0
	c.resetAttempts()
}

func (c *conn) resetAttempts() {
	c.attempts, c.repeated, c.hold, c.hadTurn = 0, false, patience{}, false
}

// discard ends the connection to the server.
func (c *conn) discard() {
	if c.real != nil {
		c.real.pool.discard(c.real)
		c.real = nil
	}
}

// ResetSession implements driver.SessionResetter.
func (c *conn) ResetSession(context.Context) error {
	c.enter()
	defer c.leave()
	c.release()
	if c.r.closed.Load() {
		return driver.ErrBadConn
	}
	return nil
}

// IsValid implements driver.Validator. database/sql asks when it puts the
// connection back.
func (c *conn) IsValid() bool {
	c.enter()
	defer c.leave()
	c.release()
	return !c.r.closed.Load()
}

// Close implements driver.Conn. The caller relies on it to roll back, to release locks and to
// keep its limits, so all sessions of the conn end.
func (c *conn) Close() error {
	c.enter()
	defer c.leave()
	c.closed.Store(true)
	c.discard()
	c.release()
	c.r.closeIdle(c.owns)
	return nil
}

// ensure returns the server connection for the next statement. Outside a transaction a conn moves
// from a replica to the primary when it has to; it does not move back before it is released.
func (c *conn) ensure(ctx context.Context, target statement.Target) (*realConn, error) {
	if c.writes() || c.parked != nil || c.forgottenOn != nil {
		target = statement.Primary
	}
	onReplica, movable := c.real != nil && !c.real.pool.write, c.pin == nil && !c.tx
	if target == statement.Primary && onReplica && movable {
		c.leaveReplica()
	}
	if c.real != nil {
		if !c.real.pool.write {
			return c.real, nil
		}
		if c.used > 0 || c.tx {
			if why := c.r.readmit(ctx, c.real); why != "" {
				return nil, unsent(c.real.node(), why)
			}
			return c.real, nil
		}
		if st := c.r.state.Load(); c.r.admitsStatement(st, c.real) == "" && !c.real.unmarked && !st.draining {
			return c.real, nil
		}
		// It was chosen, and perhaps a statement prepared on it, but nothing was done.
		c.real.pool.give(c.real)
		c.real = nil
	}
	var err error
	if c.real, err = c.bind(ctx, target); err != nil {
		c.resetAttempts() // the next statement may wait anew
	}
	return c.real, err
}

// bind chooses a server and takes a connection to it.
func (c *conn) bind(ctx context.Context, target statement.Target) (*realConn, error) {
	if err := c.r.looked(ctx); err != nil {
		return nil, err
	}
	if c.pin != nil {
		return c.bindReplica(ctx, c.pin)
	}
	if target == statement.LastUsed {
		if n := c.lastReplica(); n != nil {
			return c.bindReplica(ctx, n)
		}
	}
	if target == statement.Replica {
		what, level := callOf(ctx), c.level
		if what.leveled && !c.fixed {
			level = what.level
			if err := level.check(); err != nil {
				return nil, err
			}
		}
		b, err := c.r.bindRead(ctx, level, what, c)
		if err != nil || b.conn != nil {
			return b.conn, err
		}
	} else {
		c.r.stats.picks[pickWrite].Add(1)
	}
	return c.r.bindWrite(ctx, c)
}

func (c *conn) bindReplica(ctx context.Context, n *Node) (*realConn, error) {
	rc, err := n.reads.borrow(ctx, c)
	if err != nil && ctx.Err() == nil {
		n.failed()
	}
	return rc, err
}

// settled notes a statement that was answered.
func (c *conn) settled() {
	c.used++
	c.last = c.real.pool
	c.forgotten &^= statement.Diagnostics
	c.resetAttempts()
	if !c.real.pool.write {
		c.real.node().worked()
	}
}

// failed judges an error of a statement, and reports whether to send it again. Only
// the first statement after the choice of the server is: it depends on nothing that
// the session was told before. Outside a read it is if it was certainly not carried
// out. harmless is set for what changes nothing.
func (c *conn) failed(ctx context.Context, err error, query string) (again bool, _ error) {
	if c.tx && ctx.Err() != nil && errors.Is(err, driver.ErrBadConn) {
		return false, ctx.Err() // the driver has closed the connection since, and nothing else is wrong
	}
	if c.real.canceled && errors.Is(err, driver.ErrBadConn) {
		return false, err // it says nothing about the server
	}
	again, err = c.judged(err, query)
	if errors.Is(err, ErrOutcomeUnknown) {
		// It may be there: what follows must not be read where it may be lacking.
		if t := callOf(ctx).tracker; t != nil {
			t.lost()
		}
	}
	return again, err
}

// harmless stands for a statement that changes nothing.
const harmless = ""

func (c *conn) judged(err error, query string) (again bool, _ error) {
	if errors.Is(err, driver.ErrSkip) {
		return false, err
	}
	rc, f := c.real, classify(err)
	commits := query != harmless && !c.tx && rc.pool.write && !plainRead(query)
	if commits {
		f = c.r.judge(err, query)
	}
	first := c.used == 0 && !c.tx && c.attempts < maxAttempts
	if query == harmless && first && !c.repeated && rc.timedOut(err) {
		c.repeated = true // BEGIN is never slow: the server may have frozen, and a new connection finds out
	} else if c.gaveUp(err) {
		c.used++
		return false, c.interrupted(err, commits)
	}
	if f == failNone || (f == failReadOnly && !rc.pool.write) {
		c.settled()
		return false, err
	}
	if f == failLost && query == harmless {
		f = failUnsent
	}
	if !rc.pool.write {
		c.r.stats.readErrors.Add(1)
		rc.node().failed()
		// A read that keeps losing its connection may be the cause, or the victim of a query killer.
		if sent := f == failLost; first && c.pin == nil && (!sent || !c.repeated) {
			c.discard()
			c.repeated = c.repeated || sent
			c.attempts++
			c.r.stats.resent.Add(1)
			return true, nil
		}
		c.used++
		return false, err
	}
	c.r.stats.writeErrors.Add(1)
	if f == failReadOnly {
		// All connections to it are as useless.
		rc.pool.revoke(false)
	}
	if f != failUnsent {
		c.r.suspectPrimary(rc.node())
	}
	if first && (f == failUnsent || f == failReadOnly && !c.r.readsFile(query) && c.hold.start(c.r, false)) {
		c.discard()
		if f == failUnsent {
			c.attempts++
		}
		c.r.stats.resent.Add(1)
		return true, nil
	}
	c.used++
	return false, c.changed(err, commits && f == failLost)
}

// gaveUp reports whether the application's own limit ended a statement: its context, or a timeout of its DSN. A
// timeout on a server that is no longer the primary is a loss of the primary instead.
func (c *conn) gaveUp(err error) bool {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return true
	}
	return c.real.timedOut(err) && (!c.real.pool.write || c.r.admits(c.real) == "")
}

// interrupted makes the error of a statement on which the application gave up.
func (c *conn) interrupted(err error, commits bool) error {
	rc := c.real
	rc.canceled = !rc.IsValid() // the driver closes the connection if the statement was sent
	if rc.timedOut(err) {
		err = &timeoutError{rc.node().name, err}
	}
	if commits && rc.canceled {
		c.r.stats.unknown.Add(1)
		return &openError{err}
	}
	return err
}

// changed makes the error of a statement on a primary that was lost.
func (c *conn) changed(err error, unknown bool) error {
	e := &changedError{server: c.real.node().name, why: err.Error(), err: err, unknown: unknown}
	if e.unknown {
		c.r.stats.unknown.Add(1)
	}
	return e
}

// wroteWith notes a write, in a transaction for when that is committed.
func (c *conn) wroteWith(ctx context.Context) {
	if t := callOf(ctx).tracker; !c.tx {
		c.note(ctx, t)
	} else if t != nil && !slices.Contains(c.wrote, t) {
		c.wrote = append(c.wrote, t)
	}
}

// note keeps the token of a write for trackers.
func (c *conn) note(ctx context.Context, trackers ...*Tracker) {
	trackers = slices.DeleteFunc(trackers, func(t *Tracker) bool { return t == nil })
	if len(trackers) == 0 || !c.real.pool.write {
		return
	}
	// The request may end in this moment; the token is wanted all the same.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.r.opts.DialTimeout)
	defer cancel()
	token, err := c.real.token(ctx)
	for _, t := range trackers {
		if err != nil {
			t.lost()
		} else {
			t.Add(token)
		}
	}
}

// CheckNamedValue implements driver.NamedValueChecker.
func (c *conn) CheckNamedValue(nv *driver.NamedValue) error {
	if k := c.r.checker.Load(); k != nil {
		return (*k).CheckNamedValue(nv)
	}
	return driver.ErrSkip
}

// Ping implements driver.Pinger.
func (c *conn) Ping(ctx context.Context) error {
	c.enter()
	defer c.leave()
	for {
		rc, err := c.route(ctx, statement.Replica, statement.Info{})
		if err != nil {
			return err
		}
		if err = rc.Ping(ctx); err == nil {
			return nil
		}
		if again, err := c.failed(ctx, err, harmless); !again {
			return err
		}
	}
}

// QueryContext implements driver.QueryerContext.
func (c *conn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	c.enter()
	defer c.leave()
	info := statement.Classify(query)
	for {
		rc, err := c.route(ctx, queryTarget(info), info)
		if err != nil {
			return nil, err
		}
		m := c.watch(query, info)
		rows, err := rc.QueryContext(ctx, query, args)
		if err == nil {
			return c.queried(ctx, m, rows, info)
		}
		if again, err := c.failed(ctx, m.refused(ctx, err), query); !again {
			return nil, err
		}
	}
}

// ExecContext implements driver.ExecerContext.
func (c *conn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	c.enter()
	defer c.leave()
	info := statement.Classify(query)
	for {
		rc, err := c.route(ctx, execTarget(info), info)
		if err != nil {
			return nil, err
		}
		m := c.watch(query, info)
		res, err := rc.ExecContext(ctx, query, args)
		if err == nil {
			return c.executed(ctx, &m, res)
		}
		if again, err := c.failed(ctx, m.refused(ctx, err), query); !again {
			return nil, err
		}
	}
}

// BeginTx implements driver.ConnBeginTx.
func (c *conn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	c.enter()
	defer c.leave()
	target := statement.Primary
	if opts.ReadOnly {
		target = statement.Replica
	}
	for {
		rc, err := c.route(ctx, target, statement.Info{})
		if err != nil {
			return nil, err
		}
		var m commit
		if rc.inTransaction() {
			m = c.watchCommit() // BEGIN commits what a statement or autocommit=0 has begun
		}
		t, err := rc.BeginTx(ctx, opts)
		if err == nil {
			c.settled()
			if err := m.confirm(ctx, false, ownSession, spareSession); err != nil {
				rc.cut() // ends the new transaction without waiting for the server
				_ = t.Rollback()
				return nil, err
			}
			c.tx, c.wrote, c.changedRows, c.begunAt = true, nil, false, Now()
			return &tx{c: c, ctx: ctx, real: t, reads: opts.ReadOnly}, nil
		}
		m.failed()
		if again, err := c.failed(ctx, err, harmless); !again {
			return nil, err
		}
	}
}
