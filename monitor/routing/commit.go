package routing

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/monitor/routing/internal/statement"
)

// commit follows a statement that needs the primary, from its sending to its confirmation. The zero value stands for any other
// statement, and confirms at once.
type commit struct {
	c     *conn
	rc    *realConn
	query string
	info  statement.Info
	began time.Time
	// lossless is set if the view showed lossless semi-sync at the sending.
	lossless bool
	// listed is set while the statement counts as unanswered.
	listed bool
	// owed is set if a check had to be put off until the rows have been read.
	owed bool
}

// watch is called just before a statement is sent.
func (c *conn) watch(query string, info statement.Info) commit {
	if info.Needs != statement.Primary || !c.real.pool.write {
		return commit{}
	}
	m := commit{c: c, rc: c.real, query: query, info: info, lossless: c.r.state.Load().replication.Lossless}
	if m.listed = m.mayCommit(); m.listed {
		m.began = m.rc.node().checker.unanswered.add()
	} else {
		m.began = time.Now() // after a deadlock, only the answer shows that the transaction has ended
	}
	return m
}

// watchCommit is watch for the end of a transaction.
func (c *conn) watchCommit() commit { return c.watch(commitStatement, commitInfo) }

const commitStatement = "COMMIT"

var commitInfo = statement.Classify(commitStatement)

// protected reports whether semi-sync is lossless, or was at the sending.
func (m *commit) protected() bool {
	return m.rc != nil && (m.lossless || m.c.r.state.Load().replication.Lossless)
}

func (m *commit) mayCommit() bool {
	return m.protected() && m.info.MayCommit(m.query, m.rc.inTransaction())
}

// suspect reports whether the reply, which has just arrived, has to be checked.
func (m *commit) suspect() bool {
	k := m.rc.node().checker
	return m.c.r.state.Load().replication.Stalled || k.verdict.Load().Suspects(time.Since(k.unanswered.since(m.began)))
}

// refused is called in place of confirm if a statement has returned an error, and returns the error to pass on. An application
// that repeats a write takes a duplicate key for the success of its first attempt, so that error needs a replica too.
func (m *commit) refused(ctx context.Context, err error) error {
	m.failed()
	if codeOf(err) != sqlcode.DupEntry || !m.protected() || !m.suspect() {
		return err
	}
	if doubt := m.rc.node().checker.await(ctx, m, []checkSession{spareSession, ownSession}); doubt != nil {
		m.c.r.stats.unknown.Add(1)
		return &openError{fmt.Errorf("server %s has a row with that key, which no replica may have: %w", m.rc.node().name, doubt)}
	}
	return err
}

// failed is refused for BEGIN and COMMIT.
func (m *commit) failed() {
	if !m.listed {
		return
	}
	k := m.rc.node().checker
	m.unlist(!m.rc.IsValid() && time.Since(m.began) >= k.verdict.Load().Path.Slow())
}

func (m *commit) unlist(givenUp bool) {
	if m.listed {
		m.listed = false
		m.rc.node().checker.unanswered.remove(m.began, givenUp)
	}
}

// confirm is called when the server has reported success. It returns an error if a replica may lack the commit. wrote is true
// if the statement has certainly changed rows, and sessions are those on which the server may be asked.
func (m *commit) confirm(ctx context.Context, wrote bool, sessions ...checkSession) error {
	if !m.mayCommit() {
		m.unlist(false)
		return nil
	}
	k := m.rc.node().checker
	var err error
	if m.owed || m.suspect() {
		err = k.await(ctx, m, sessions)
	}
	if m.owed = errors.Is(err, errPutOff); m.owed {
		err = nil
	}
	m.unlist(err != nil)
	if err == nil {
		if wrote {
			k.unanswered.forget(m.began) // commits are acknowledged in their order, so the earlier statements were merely slow
		}
		return nil
	}
	m.c.r.stats.unknown.Add(1)
	m.c.mayHaveWritten(ctx)
	return &openError{fmt.Errorf("server %s has confirmed a commit that no replica may have: %w", m.rc.node().name, err)}
}

// executed finishes a statement of Exec that has succeeded.
func (c *conn) executed(ctx context.Context, m *commit, res driver.Result) (driver.Result, error) {
	c.settled()
	c.inserted(res)
	wrote := false
	if m.rc != nil {
		n, err := res.RowsAffected()
		wrote = err == nil && n > 0 && !m.info.Stateful
		c.changedRows = c.changedRows || wrote
	}
	if err := m.confirm(ctx, wrote, spareSession, ownSession); err != nil {
		return nil, err
	}
	c.wroteWith(ctx)
	return res, nil
}

// mayHaveWritten tells the trackers of a statement and of its transaction that its outcome is unknown.
func (c *conn) mayHaveWritten(ctx context.Context) {
	for _, t := range append(c.wrote, callOf(ctx).tracker) {
		if t != nil {
			t.lost()
		}
	}
}

// unanswered is the router's sign of a stall: the statements that may be waiting for an acknowledgement. It costs no query.
type unanswered struct {
	mu sync.Mutex
	// began is in ascending order.
	began []time.Time
	// givenUp is the beginning of the last slow statement whose outcome has remained unknown, or zero.
	givenUp time.Time
}

func (u *unanswered) add() time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	now := time.Now()
	u.began = append(u.began, now)
	return now
}

func (u *unanswered) remove(began time.Time, givenUp bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if i, found := slices.BinarySearchFunc(u.began, began, time.Time.Compare); found {
		u.began = slices.Delete(u.began, i, i+1)
	}
	if givenUp && began.After(u.givenUp) {
		u.givenUp = began
	}
}

// forget drops the statements that began before an instant.
func (u *unanswered) forget(before time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	i, _ := slices.BinarySearchFunc(u.began, before, time.Time.Compare)
	u.began = slices.Delete(u.began, 0, i)
	if u.givenUp.Before(before) {
		u.givenUp = time.Time{}
	}
}

// since returns when the oldest of the statements began, or an instant if that is earlier.
func (u *unanswered) since(oldest time.Time) time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.began) > 0 && u.began[0].Before(oldest) {
		oldest = u.began[0]
	}
	if !u.givenUp.IsZero() && u.givenUp.Before(oldest) {
		oldest = u.givenUp
	}
	return oldest
}
