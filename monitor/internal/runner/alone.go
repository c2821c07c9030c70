package runner

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/planning"
)

// Alone carries out a step for the row "alone".
func (s servers) Alone(ctx context.Context, task planning.AloneTask, server string) error {
	row, i := s.Store.Alone, s.Snapshot.Index(server)
	switch task {
	case planning.ClaimAlone:
		return row.ClaimAsSuccessor(ctx, s.Executor, i)
	case planning.SeizeAlone:
		return row.Seize(ctx, s.Executor, i)
	case planning.GiveAlone:
		return row.Give(ctx, s.Executor, server)
	case planning.ConfirmAlone:
	}
	return row.Confirm(ctx, s.Executor, i)
}
