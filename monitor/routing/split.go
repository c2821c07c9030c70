package routing

import (
	"cmp"
	"context"
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/routing/internal/statement"
)

// queryTarget is where a statement goes that was given to Query.
func queryTarget(info statement.Info) statement.Target { return cmp.Or(info.Hint, info.Needs) }

// execTarget is where a statement goes that was given to Exec, which is called for its effect.
func execTarget(info statement.Info) statement.Target { return cmp.Or(info.Hint, statement.Primary) }

// plainRead reports whether a query changes nothing, so that its outcome is never in doubt.
func plainRead(query string) bool { return statement.Classify(query).Needs != statement.Primary }

// route returns the server connection on which a statement is about to run.
func (c *conn) route(ctx context.Context, target statement.Target, info statement.Info) (*realConn, error) {
	if err := c.awaitTurn(ctx, target); err != nil {
		return nil, err
	}
	if c.followsSwitchover(info) {
		c.leaveSession()
	}
	if err := c.sitOut(ctx, info); err != nil {
		return nil, err
	}
	if err := c.checkRecall(info); err != nil {
		return nil, err
	}
	rc, err := c.ensure(ctx, target)
	if err == nil && info.Stateful {
		rc.private = true
	}
	return rc, err
}

// awaitTurn delays a write or the start of a transaction for max_catch_up, once for all attempts at it.
func (c *conn) awaitTurn(ctx context.Context, target statement.Target) error {
	if target != statement.Primary || c.tx || c.pin != nil || c.hadTurn {
		return nil
	}
	if wait := c.r.pacer.Turn(Now()); wait > 0 {
		if err := c.r.pacer.Wait(ctx, wait); err != nil {
			return err
		}
	}
	c.hadTurn = true
	return nil
}

// leaveReplica frees a conn to move to the primary. Rows may still be open on a replica connection
// that was used, so that one stays out of the pool until the conn is released.
func (c *conn) leaveReplica() {
	if c.used == 0 {
		c.real.pool.give(c.real)
	} else {
		c.parked = c.real
	}
	c.real, c.used = nil, 0
}

// lastReplica returns the replica that ran the conn's previous statement, if it still serves reads.
func (c *conn) lastReplica() *Node {
	if c.last == nil || c.last.write {
		return nil
	}
	st := c.r.state.Load()
	if i := slices.Index(st.nodes, c.last.node); i < 0 || st.eligible(Any, Now())&(1<<i) == 0 {
		return nil
	}
	return c.last.node
}
