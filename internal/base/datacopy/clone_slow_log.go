package datacopy

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
)

// MySQL masks the passwords of all statements in its slow query log, except that of CLONE INSTANCE. If the session cannot
// leave that log, the log is off until the target restarts. The target has no clients meanwhile.
const (
	suspendSlowLog = "SET GLOBAL slow_query_log=OFF"
	resumeSlowLog  = "SET GLOBAL slow_query_log=ON"
)

// hidePassword reports whether it has turned the target's slow query log off.
func (c *Clone) hidePassword(ctx context.Context, send Query) (suspended bool, err error) {
	found, err := c.ask(ctx, serversql.SlowLogVariables)
	variables := map[string]string{}
	for _, t := range found {
		for i := range t.Rows {
			variables[t.Row(i).String("Variable_name")] = t.Row(i).String("Value")
		}
	}
	if suspended = err == nil && serversql.OverridesSkipSlowLog(variables); suspended {
		_, err = send(ctx, suspendSlowLog)
	}
	if err != nil {
		return false, fmt.Errorf("cannot keep the clone's password out of the slow query log of %s: %w; repeat the command", c.Target, err)
	}
	return suspended, nil
}

// restoreSlowLog is for a clone that has not restarted the target. A statement that may still run has yet to be logged.
func (c *Clone) restoreSlowLog(ctx context.Context) {
	ctx = context.WithoutCancel(ctx)
	st, err := c.status(ctx)
	if err == nil && st.state != inProgress {
		time.Sleep(clonePause) // the server logs a statement after it has answered
		if _, err = c.ask(ctx, resumeSlowLog); err == nil {
			return
		}
	}
	c.warn(fmt.Sprintf("the slow query log of %s is off until its restart; if the clone has ended, run %s there", c.Target, resumeSlowLog))
}
