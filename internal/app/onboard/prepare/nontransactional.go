package prepare

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/util/task"
)

func (c *Cluster) findNonTransactional(ctx context.Context, facts []Facts) {
	c.searchSources(ctx, facts, func(ctx context.Context, s *Facts) {
		s.NonTransactional = inspect.FindNonTransactional(ctx, c.logins[s.Name])
	})
}

// searchSources searches the servers that do not replicate. It has its own time limit, so that a slow search cannot fail the inspection.
func (c *Cluster) searchSources(ctx context.Context, facts []Facts, search func(context.Context, *Facts)) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	task.Each(ctx, len(facts), func(i int) {
		if s := &facts[i]; s.Up() && !s.Witness && len(s.Replication) == 0 {
			search(ctx, s)
		}
	})
}

func (p *planner) explainNonTransactional() {
	p.Notes = append(p.Notes, p.primary.NonTransactional.Advice(p.primary.Flavor, p.cfg.Operations.AutoRebuild)...)
}
