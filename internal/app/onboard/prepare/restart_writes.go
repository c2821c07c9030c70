package prepare

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
)

func (c *Cluster) findRestartWrites(ctx context.Context, facts []Facts) {
	c.searchSources(ctx, facts, func(ctx context.Context, s *Facts) {
		s.RestartWrites = inspect.FindRestartWrites(ctx, c.logins[s.Name])
	})
}

func (p *planner) explainRestartWrites() {
	p.Notes = append(p.Notes, p.primary.RestartWrites.Advice(p.primary.Flavor)...)
}
