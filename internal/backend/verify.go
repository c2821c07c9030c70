package backend

import (
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/lockconn"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/locks"
)

// clockColumn is the server's time at the start of a statement that checks the lock.
const clockColumn = "UTC_TIMESTAMP(6) AS checked_at"

// lockCheck is an answer that has shown the server lock to be this session's.
type lockCheck struct {
	lockconn.Check
	serverTime time.Time
}

// stamp makes locks.FreshStatement count from this check.
func (c *lockCheck) stamp() string {
	return "SET @lockstep_at='" + c.serverTime.Format("2006-01-02 15:04:05.000000") + "';"
}

// clockColumns let the probe of a lock's holder count as a check.
func clockColumns(last locks.Row) []string {
	if last.ServerLock.State != locks.Self {
		return nil
	}
	return []string{clockColumn}
}

// noteCheck takes in every answer about the server lock.
func (p *prober) noteCheck(held bool, answer sqlrows.Row, sent time.Duration) {
	var check *lockCheck
	if at, err := time.Parse(time.DateTime, answer.String("checked_at")); held && err == nil {
		check = &lockCheck{lockconn.Check{SentAt: sent, DoneAt: p.f.cfg.Now()}, at}
	}
	p.lastCheck.Store(check)
}

// verify finds out whether the server lock is still this connection's. If the last check answers that, the lease and the
// guard of the next statements both count from that check.
func (p *prober) verify(j job) Outcome {
	if p.sess == nil {
		return Outcome{Err: errNoSession}
	}
	if c := p.lastCheck.Load(); c != nil && c.Reusable(p.f.cfg.Now(), j.action.MaxAge) {
		p.sess.stamp = c.stamp()
		return Outcome{Result: Done, Session: p.sess.id, SentAt: c.SentAt}
	}
	ctx, end := p.beginJob(j, p.f.cfg.Timing.Timeout)
	defer end()
	o := Outcome{Result: Done, Session: p.sess.id, SentAt: p.f.cfg.Now()}
	tables, err := p.sess.Query(ctx, p.names.VerifyStatement()+","+clockColumn)
	if err == nil && len(tables) == 0 {
		err = errNoRows(nil)
	}
	if err != nil {
		return Outcome{Err: fmt.Errorf("verify: %w", err)}
	}
	p.touched()
	p.sess.stamp = ""
	answer := tables[0].Row(0)
	if answer.String("held") != "1" {
		o.Result, o.Err = NotDone, ErrNotHeld
	}
	p.noteCheck(o.Result == Done, answer, o.SentAt)
	return o
}
