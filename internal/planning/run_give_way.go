package planning

import (
	"errors"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// leftToHealing says what an automatic rejoin has met, at a step that cannot go on, for which healing is responsible; "" if
// the rejoin has simply failed. Clients can still commit on a former primary that has just come back, after the plan was made.
func (x *execution) leftToHealing() string {
	r, s := x.run, x.server()
	switch {
	case r.Plan.Kind != operation.Rejoin || !r.Record.Automatic || r.powerless != "":
	case !slices.Contains(x.c.Deposed, s.Name) || !s.Up() || len(s.Replication) > 0:
	case (r.p.AutoFlashback || r.p.AutoRebuild) && refusedAsErrant(x.c, r.p, s.Name):
		return s.Name + " has transactions that the primary lacks"
	case (r.p.AutoFlashback || len(r.p.RestartCommand) > 0) && !s.Sealed():
		clients, _ := runningClients(x.ctx, x.s, s)
		if _, waits := workload.Longest(clients, workload.Unconfirmed); waits {
			return "commits on " + s.Name + " wait for an acknowledgement"
		}
	}
	return ""
}

// refusedAsErrant reports whether the next rejoin of a server gets the refusal on which healing acts.
func refusedAsErrant(c Cluster, p operation.Policy, server string) bool {
	_, err := PlanRejoin(c, p, Request{Kind: operation.Rejoin, To: server, Automatic: true}, History{})
	refused, ok := errors.AsType[*operation.RefusedError](err)
	return ok && slices.ContainsFunc(refused.Refusals, func(r operation.Refusal) bool { return r.Code == "errant" })
}
