package backend

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// completeFilters reads the filters again that the replica status may have cut. That status is the second of a probe's results.
// A refusal, as for a channel with the name "global", must not cost the vote.
func (s *session) completeFilters(ctx context.Context, probe []sqlrows.Table) error {
	if len(probe) < 2 {
		return nil
	}
	err := serversql.CompleteChannels(&probe[1], func(sql string) ([]sqlrows.Table, error) { return s.Query(ctx, sql) })
	if survives(err) {
		return nil
	}
	return err
}
