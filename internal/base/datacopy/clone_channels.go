package datacopy

import (
	"context"
	"fmt"
	"time"
)

// A clone brings the donor's channels, and the target starts them when it restarts. It would then acknowledge commits
// that no failover can get from it. Persisted variables survive the clone, and work while no monitor runs.
const (
	holdsChannels = "SELECT 1 FROM performance_schema.persisted_variables WHERE VARIABLE_NAME='skip_replica_start' AND VARIABLE_VALUE='ON'"
	holdChannels  = "SET PERSIST_ONLY skip_replica_start=ON"
	endHold       = "RESET PERSIST IF EXISTS skip_replica_start"
	// removeStoppedChannels has no STOP, so it fails on a server that has returned to service meanwhile.
	removeStoppedChannels = "RESET REPLICA ALL"
)

// hold keeps the target from starting replication at its restart. own is false if it cannot, or if an operator has done so.
func (c *Clone) hold(ctx context.Context, send Query) (own bool, err error) {
	found, err := c.ask(ctx, holdsChannels)
	if err == nil && len(found) > 0 && len(found[0].Rows) > 0 {
		return c.Repeated, nil
	}
	if err == nil {
		_, err = send(ctx, holdChannels)
	}
	if code(err) != 0 {
		c.warn(fmt.Sprintf("%s may acknowledge commits after its restart, until a monitor stops its IO thread; "+
			"preventing that needs MySQL 8.0.26 and the privilege PERSIST_RO_VARIABLES_ADMIN: %v", c.Target, err))
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("%s on %s: %w", holdChannels, c.Target, err)
	}
	return true, nil
}

// release ends the hold after a clone with the given result, unless the target's data is incomplete.
func (c *Clone) release(ctx context.Context, result error) {
	ctx = context.WithoutCancel(ctx)
	switch {
	case result == nil:
		_, _ = c.ask(ctx, removeStoppedChannels) // the caller removes the channels that run
	case !Intact(result) || c.Repeated:
		return
	}
	_, err := c.ask(ctx, endHold)
	for deadline := time.Now().Add(killLimit); err != nil && code(err) == 0 && time.Now().Before(deadline); {
		time.Sleep(clonePause) // a server that has just started can be slow
		_, err = c.ask(ctx, endHold)
	}
	if err != nil {
		c.warn(fmt.Sprintf("%s may not replicate after a restart; run %s there: %v", c.Target, endHold, err))
	}
}

func (c *Clone) warn(text string) {
	if c.Warn != nil {
		c.Warn(text)
	}
}
