package heal

import (
	"context"
	"fmt"
	"reflect"

	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
)

// grants is a query for the monitor's privileges on a server and on the primary.
type grants struct {
	*job
	shown map[string][][]*string
}

func (h *Healer) readGrants(ctx context.Context, x *executor.Executor, name string) *grants {
	g, fleet, servers := &grants{shown: map[string][][]*string{}}, x.Fleet, []string{name, x.Snapshot.Primary.Current}
	if fleet.Lacks(ability.Side) {
		servers = nil
	}
	g.job = startJob(ctx, h.Env.Clock, func(ctx context.Context) error {
		for _, server := range servers {
			tables, err := fleet.Look(ctx, server, accounts.ShowGrants)
			// The primary may have no connection to spare until this very server acknowledges its commits.
			if err != nil && server == name {
				return fmt.Errorf("the monitor's privileges could not be read: %w", err)
			}
			if len(tables) > 0 {
				g.shown[server] = tables[0].Rows
			}
		}
		return nil
	})
	return g
}

// watchGrants ends the pause after a failed flashback when the monitor's privileges change.
func (h *Healer) watchGrants(ctx context.Context, x *executor.Executor, name string) {
	s, f := x.Snapshot, h.flashbacks[name]
	if f == nil || f.planned == nil || s.Now >= f.retryAt || !s.Serving() || !s.Server(name).Up() {
		return
	}
	switch w := f.watch; {
	case w == nil:
		f.watch = h.readGrants(ctx, x, name)
	case !w.ended():
	case w.differ(f.planned):
		f.retryAt, f.planned, f.watch = 0, w.shown, nil
	case s.Now-w.endedAt >= flashbackRetry:
		f.watch = h.readGrants(ctx, x, name)
	}
}

func (g *grants) differ(earlier map[string][][]*string) bool {
	for server, now := range g.shown {
		if before, known := earlier[server]; known && !reflect.DeepEqual(now, before) {
			return true
		}
	}
	return false
}
