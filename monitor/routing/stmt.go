package routing

import (
	"context"
	"database/sql/driver"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/routing/internal/statement"
)

// PrepareContext implements driver.ConnPrepareContext. The statement is prepared again on each session that it later runs on.
func (c *conn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	c.enter()
	defer c.leave()
	s := &stmt{c: c, query: query, info: statement.Classify(query), params: -1}
	if !c.preparesAtOnce(ctx) {
		return s, nil
	}
	// Only running the statement leaves state in the session.
	if _, err := s.ready(ctx, queryTarget(s.info), statement.Info{Recalls: s.info.Recalls, Unlocks: s.info.Unlocks}); err != nil {
		return nil, err
	}
	return s, nil
}

// preparesAtOnce reports whether the server of a statement is known before it runs. With read splitting it is not: the
// statement may be given to Query or to Exec, and a replica would refuse to prepare a write.
func (c *conn) preparesAtOnce(ctx context.Context) bool {
	if c.writes() || c.pin != nil || (c.real != nil && (c.used > 0 || c.tx)) {
		return true
	}
	what := callOf(ctx)
	splits := c.level.kind != kindStrong || (what.leveled && what.level.kind != kindStrong)
	// The caller may have a transaction on another conn, for which a switchover waits, so Prepare must not wait in turn.
	st := c.r.state.Load()
	return (!splits || c.r.opts.PrimaryOnly) && st.primaryAt >= 0 && !st.draining
}

// stmt is a prepared statement as database/sql knows it.
type stmt struct {
	c      *conn
	query  string
	info   statement.Info
	params int
	// made holds the statement on each server connection where it has run.
	made []*prepared
}

// on returns the statement as prepared on a connection.
func (s *stmt) on(ctx context.Context, rc *realConn) (*prepared, error) {
	for _, p := range s.made {
		if p.rc == rc {
			return p, nil
		}
	}
	p, err := rc.prepare(ctx, s.query)
	if err != nil {
		return nil, err
	}
	s.params = p.NumInput()
	s.made = append(slices.DeleteFunc(s.made, func(p *prepared) bool { return p.rc.closed.Load() }), p)
	return p, nil
}

// NumInput implements driver.Stmt.
func (s *stmt) NumInput() int { return s.params }

// CheckNamedValue implements driver.NamedValueChecker.
func (s *stmt) CheckNamedValue(nv *driver.NamedValue) error { return s.c.CheckNamedValue(nv) }

// Close implements driver.Stmt.
func (s *stmt) Close() error {
	s.c.enter()
	defer s.c.leave()
	var err error
	for _, p := range s.made {
		p.release()
		if p.rc == s.c.real {
			err = p.rc.closeUnused()
		}
	}
	s.made = nil
	return err
}

// ready returns the statement as prepared on a connection to the right server.
func (s *stmt) ready(ctx context.Context, target statement.Target, info statement.Info) (*prepared, error) {
	for {
		rc, err := s.c.route(ctx, target, info)
		if err != nil {
			return nil, err
		}
		p, err := s.on(ctx, rc)
		if err == nil {
			return p, nil
		}
		if again, err := s.c.failed(ctx, err, harmless); !again {
			return nil, err
		}
	}
}

// ExecContext implements driver.StmtExecContext.
func (s *stmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	s.c.enter()
	defer s.c.leave()
	for {
		p, err := s.ready(ctx, execTarget(s.info), s.info)
		if err != nil {
			return nil, err
		}
		m := s.c.watch(s.query, s.info)
		res, err := p.ExecContext(ctx, args)
		if err == nil {
			return s.c.executed(ctx, &m, res)
		}
		if again, err := s.c.failed(ctx, m.refused(ctx, err), s.query); !again {
			return nil, err
		}
	}
}

// QueryContext implements driver.StmtQueryContext.
func (s *stmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	s.c.enter()
	defer s.c.leave()
	for {
		p, err := s.ready(ctx, queryTarget(s.info), s.info)
		if err != nil {
			return nil, err
		}
		m := s.c.watch(s.query, s.info)
		rows, err := p.QueryContext(ctx, args)
		if err == nil {
			return s.c.queried(ctx, m, rows, s.info)
		}
		if again, err := s.c.failed(ctx, m.refused(ctx, err), s.query); !again {
			return nil, err
		}
	}
}

// tx is a transaction.
type tx struct {
	c     *conn
	ctx   context.Context
	real  driver.Tx
	reads bool
}

// obstacle says why the transaction must not be committed; "" if it may. A COMMIT for which a switchover no longer waits could
// lose its answer.
func (t *tx) obstacle() string {
	if t.c.real.unmarked {
		if err := t.c.r.awaitSwitchover(t.ctx); err != nil {
			return err.Error()
		}
	}
	return t.c.r.readmit(t.ctx, t.c.real)
}

// Commit implements driver.Tx. Nothing is committed on a server that is not known to
// be the primary any more.
func (t *tx) Commit() error {
	t.c.enter()
	defer t.c.leave()
	c := t.c
	defer func() { c.wrote = nil }()
	if !c.real.pool.write {
		_, err := t.end(t.real.Commit)
		c.tx = false
		return err
	}
	if why := t.obstacle(); why != "" {
		// The transaction ends with its connection: the server may hang.
		c.real.cut()
		_ = t.real.Rollback()
		c.tx = false
		return &changedError{server: c.real.node().name, why: "the transaction was not committed: " + why}
	}
	if !c.real.IsValid() {
		c.tx = false
		return &changedError{server: c.real.node().name, why: "the transaction was not committed: the connection was lost before COMMIT was sent"}
	}
	var m commit
	if !t.reads {
		m = c.watchCommit()
	}
	late, err := t.end(t.real.Commit)
	c.tx = false
	if err == nil {
		if err = m.confirm(t.ctx, c.changedRows, ownSession, spareSession); err == nil && !t.reads {
			c.note(t.ctx, append(c.wrote, callOf(t.ctx).tracker)...)
		}
		return err
	}
	m.failed()
	f := classify(err)
	unknown := f == failLost && !t.reads
	if unknown {
		c.mayHaveWritten(t.ctx)
	}
	if f == failNone {
		return err
	}
	if c.gaveUp(err) {
		return c.interrupted(err, unknown)
	}
	c.r.stats.writeErrors.Add(1)
	if f == failReadOnly {
		c.real.pool.revoke(false)
	}
	c.r.suspectPrimary(c.real.node())
	if late && f == failLost {
		return c.interrupted(t.ctx.Err(), unknown)
	}
	return c.changed(err, unknown)
}

// end makes a call of the driver that ends the transaction. The driver heeds no context there, and
// a server that hangs would hold the caller, or database/sql and a place in its pool. What is asked
// is whether it is committed, so the answer may come until DialTimeout after the context has ended;
// then the connection is cut, and late is true.
func (t *tx) end(call func() error) (late bool, err error) {
	rc, limit := t.c.real, t.c.r.opts.DialTimeout
	var mu sync.Mutex
	answered := false
	stop := context.AfterFunc(t.ctx, func() {
		time.AfterFunc(limit, func() {
			mu.Lock()
			defer mu.Unlock()
			if !answered { // else somebody else may be using it
				late = true
				rc.cut()
			}
		})
	})
	err = call()
	stop()
	mu.Lock()
	defer mu.Unlock()
	answered = true
	return late, err
}

// Rollback implements driver.Tx.
func (t *tx) Rollback() error {
	t.c.enter()
	defer t.c.leave()
	t.c.tx, t.c.wrote = false, nil
	if rc := t.c.real; rc.pool.write && t.c.r.admits(rc) != "" {
		rc.cut() // it may hang, and rolls back when the connection ends
	}
	_, err := t.end(t.real.Rollback)
	if classify(err) != failNone && t.c.real.pool.write {
		return &changedError{server: t.c.real.node().name, why: "the transaction was rolled back because the connection was lost: " + err.Error(), err: err}
	}
	return err
}
