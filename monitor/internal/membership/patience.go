package membership

import (
	"errors"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

const (
	// workPatience is for work that is under way, such as the search of many tables.
	workPatience = 10 * time.Minute
	// silencePatience is for a server that has just answered lockstepctl. If the monitor gets no answer for longer, it has no path there.
	silencePatience = 30 * time.Second
)

// patienceFor says for how long a refused request is worth repeating; zero if the refusal needs an operator.
func patienceFor(action members.Action, err error) time.Duration {
	patience := workPatience
	if action == members.Seed { // it overwrites a server that was found empty, and that finding gets old
		patience = members.RequestLifetime
	}
	if errors.Is(err, executor.ErrBusy) {
		return patience
	}
	refused, ok := errors.AsType[*operation.RefusedError](err)
	if !ok {
		return 0
	}
	overridden := func(r operation.Refusal) bool {
		return action == members.Seed && report.Is(r.Code, report.SeedOverrides)
	}
	for _, r := range slices.DeleteFunc(slices.Clone(refused.Refusals), overridden) {
		switch {
		case report.Is(r.Code, report.Unanswered):
			patience = min(patience, silencePatience)
		case !report.Is(r.Code, report.Temporary):
			return 0
		}
	}
	return patience
}
