package prepare

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/util/task"
)

// findNonTransactional has its own connections and time limit, so that a slow search cannot fail the inspection.
func (c *Cluster) findNonTransactional(ctx context.Context, facts []Facts) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	task.Each(ctx, len(facts), func(i int) {
		if s := &facts[i]; s.Up() && !s.Witness && len(s.Replication) == 0 {
			s.NonTransactional = inspect.FindNonTransactional(ctx, c.logins[s.Name])
		}
	})
}

func (p *planner) explainNonTransactional() {
	p.Notes = append(p.Notes, p.primary.NonTransactional.Advice(p.primary.Flavor, p.cfg.Operations.AutoRebuild)...)
}
