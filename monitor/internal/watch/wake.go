package watch

import (
	"context"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// wakeSecondaries tells the other monitors that a switchover has published its target, by ending their connections
// to the former primary: a closed connection starts a tick. They lose no lock, since the statement is only sent
// under this monitor's own. If it fails, they follow at their next regular probe.
func (d *drains) wakeSecondaries(ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot, published string) {
	run := d.Runner.Current()
	if run == nil || run.Plan.Kind != operation.Switchover || published != run.Plan.To || published != s.Primary.Advertised {
		return
	}
	from := s.Index(run.Plan.From)
	if from < 0 || from >= len(d.Rosters) {
		return
	}
	var calls []planning.Call
	for _, peer := range d.Rosters[from].Peers {
		if peer.Status.Phase != presence.NoDrain {
			continue // it is watching already
		}
		calls = append(calls, planning.Call{
			Server: run.Plan.From, SQL: dialect.Of(s.Servers[from]).Kill(peer.Connection),
			Limit: s.Timing.Timeout, Patience: s.Timing.Interval / 4,
		})
	}
	if x := d.executor(fleet, s); len(calls) > 0 && x.Verify(ctx) == nil {
		x.Execute(ctx, calls)
	}
}

// woken reports whether a probe has probably failed because of wakeSecondaries. It is then repeated, so that the former
// primary is not reported as down.
func woken(previous, probes []topology.Server, rows []locks.Row) bool {
	published := slices.ContainsFunc(rows, func(r locks.Row) bool { return r.Answered && r.PrimaryLock.State == locks.Other })
	return slices.ContainsFunc(probes, func(sv topology.Server) bool {
		i := snapshot.Index(previous, sv.Name)
		wasPrimary := i >= 0 && previous[i].Up() && len(previous[i].Replication) == 0
		return sv.Evidence == topology.Closed && wasPrimary && published
	})
}
