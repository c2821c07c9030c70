package rebuild

import (
	"context"
	"sync/atomic"

	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/base/copymethod"
	"github.com/lockstep-ha/lockstep/internal/base/datacopy"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// physicalCopy replaces the accounts that the target's host depends on, and names them in a warning.
type physicalCopy struct {
	operation.Copy
	// warning is nil until the target has been asked.
	warning atomic.Pointer[string]
}

// namingHostAccounts adds no warning if the accounts cannot be read. The plan mentions them in any case.
func (c Copier) namingHostAccounts(o operation.CopyOrder, running operation.Copy) operation.Copy {
	if o.Method != operation.ByClone && o.Method != operation.ByCommand || c.Fleet.Lacks(ability.Side) {
		return running
	}
	p, ask, wake := &physicalCopy{Copy: running}, queryOn(c.Fleet, o.Target), c.Env.Clock.Wake
	if o.Login != nil {
		ask = c.server(o, o.Target).Query
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), SurveyLimit)
		defer cancel()
		accounts, _ := datacopy.HostAccountsOn(ctx, ask)
		warning := copymethod.Method(o.Method).Replaces(o.Target, accounts)
		p.warning.Store(&warning)
		wake()
	}()
	return p
}

// Progress implements operation.Copy. The warning accompanies the request to delete, which leaves room for the method's own.
func (c *physicalCopy) Progress() operation.Progress {
	p, warning := c.Copy.Progress(), c.warning.Load()
	if p.Asks = p.Asks && warning != nil; p.Asks && *warning != "" {
		p.Warning = *warning
	}
	return p
}
