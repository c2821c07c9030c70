package routing

import (
	"database/sql/driver"

	"github.com/lockstep-ha/lockstep/monitor/routing/internal/statement"
)

// markDrained records whether a switchover is moving the primary away from the pool's connections. The mark
// outlasts a successful switchover, so that a conn which was idle throughout can tell it from a failover.
func (p *pool) markDrained(drained bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.all {
		if c.gen == p.gen.Load() {
			c.drained.Store(drained)
		}
	}
}

// followsSwitchover reports whether a conn that the application keeps, such as a sql.Conn, can give up its session
// before a statement and wait for the new primary. The session must hold nothing that the application relies on.
func (c *conn) followsSwitchover(next statement.Info) bool {
	rc := c.real
	return rc != nil && c.used > 0 && rc.drained.Load() && !rc.private && next.Recalls == 0 && c.betweenWork()
}

// leaveSession ends the session on the former primary.
func (c *conn) leaveSession() {
	c.forgottenOn, c.used, c.forgotten = c.real.node(), 0, statement.InsertID|statement.Diagnostics|statement.Positions
	c.discard()
}

// inserted notes that the new session has generated an ID of its own.
func (c *conn) inserted(res driver.Result) {
	if c.forgotten&statement.InsertID == 0 {
		return
	}
	if id, err := res.LastInsertId(); err == nil && id != 0 {
		c.forgotten &^= statement.InsertID
	}
}

// checkRecall refuses a statement that would read what the session has forgotten in a switchover, or in the check of a commit.
func (c *conn) checkRecall(next statement.Info) error {
	if next.Recalls&c.forgotten == 0 {
		return nil
	}
	return unsent(c.forgottenOn, "the statement asks about an earlier one, which ran before a switchover, "+
		"or whose commit was checked on this session because the server allowed no further connection")
}
