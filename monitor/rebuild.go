package monitor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/rebuild"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// A Rebuilder replaces the data of a server by that of another. It begins to copy and
// returns at once; wake has the monitor look at once at what it has begun. While it copies
// the primary can move, and the donor or the target can end. What an attempt of another
// monitor, or an older one, still does must not spoil it: o.Operation tells them apart.
type Rebuilder func(o operation.CopyOrder, donor, target topology.Server, wake func()) (Rebuilding, error)

// Rebuilding is a copy that a Rebuilder has begun. It deletes nothing of the target
// before it was allowed to: Progress says Asks until then. When it has Ended without Err the
// target runs with the donor's data, and Position is what that has: gtid_current_pos of the
// donor at the time, on MySQL gtid_executed.
type Rebuilding interface {
	operation.Copy
	// Allow lets it delete the data of the target. It is called at most once, right
	// after the majority was verified, and returns at once.
	Allow()
}

// WithRebuilder has f copy the data in a rebuild, in the place of rebuild_command and
// of the clone plugin.
func WithRebuilder(f Rebuilder) Option {
	return func(m *Monitor) {
		if m.rebuilder = nil; f != nil {
			m.rebuilder = func(o operation.CopyOrder, donor, target topology.Server) (rebuild.CustomCopy, error) {
				return f(o, donor, target, m.clock.Wake)
			}
		}
	}
}

// rebuilding is the run that rebuilds a server, nil for none.
func (m *Monitor) rebuilding() *operation.Run {
	for _, r := range m.running() {
		if r.Plan.Kind == operation.Rebuild {
			return r
		}
	}
	return nil
}

// planRebuild plans with the server as the tick before saw it, as planRejoin does.
func (m *Monitor) planRebuild(ctx context.Context, h *hands, r operation.Request) (operation.Plan, error) {
	c := m.lookedBefore(h, r.To)
	return operation.PlanRebuild(c, m.env.Policy, r, m.rebuildFacts(ctx, h, c, r.To))
}

// rebuildFacts are what a probe does not tell.
func (m *Monitor) rebuildFacts(ctx context.Context, h *hands, c operation.Cluster, target string) operation.RebuildFacts {
	f := operation.RebuildFacts{Lag: map[string]time.Duration{}, LagLimit: m.d.cfg.LagLimit, DataBytes: map[string]uint64{}, NoClone: map[string]string{}, Unasked: map[string]bool{},
		Begun: m.store.State().Rebuilds[target].Begun(), Function: m.rebuilder != nil}
	for _, s := range m.view.Load().Servers {
		if s.LagMS != nil {
			f.Lag[s.Name] = time.Duration(*s.LagMS) * time.Millisecond
		}
	}
	switch {
	case !m.store.Persistent():
		f.Unkept = "state_schema is empty"
	case m.store.Problem() != "":
		f.Unkept = m.store.Problem()
	}
	i := snapshot.Index(h.s.Servers, target)
	if i < 0 {
		return f
	}
	if t := h.s.Election.Tally; t.Mode != election.None && h.s.Rows[i].ServerLock.State == locks.Self {
		needed := t.Needed
		if t.Mode == election.MajorityOfRunning {
			needed = (t.Running-h.s.Servers[i].Votes)/2 + 1
		}
		if left := t.Held - h.s.Servers[i].Votes; left < needed {
			f.NeedsVote = fmt.Sprintf("without the vote of %s, which does not answer for a time, there is no majority: %d of %d needed votes would be left", target, left, needed)
		}
	}
	f.History = m.checks.Binlogs.OfPrimary(ctx, h.Executor, c)
	rebuild.Survey(ctx, m.env, h.Executor, target, &f)
	return f
}

// rebuildViews are the rebuilds that have not ended.
func (m *Monitor) rebuildViews() []RebuildView {
	out := []RebuildView{}
	if len(m.store.State().Rebuilds) == 0 {
		return out
	}
	for _, target := range slices.Sorted(maps.Keys(m.store.State().Rebuilds)) {
		row := m.store.State().Rebuilds[target]
		run := m.ops.joins[target]
		if run != nil && run.Plan.Kind != operation.Rebuild {
			run = nil
		}
		if row.Phase == operation.Over && run == nil {
			continue
		}
		v := RebuildView{Server: target, Donor: row.Donor, Method: row.Method, Phase: string(row.Phase), Operation: row.Operation, Running: run != nil}
		if run != nil {
			v.ElapsedMS = m.clock.Wall().Sub(run.Record.StartedAt).Milliseconds()
			if n := len(run.Record.Steps); n > 0 {
				v.Step = run.Record.Steps[n-1].Name
			}
			if p := run.Record.Progress; p != nil {
				v.Doing, v.Text = p.Phase, p.Text
				if p.Percent >= 0 {
					percent := p.Percent
					v.Percent = &percent
				}
			}
		}
		out = append(out, v)
	}
	return out
}

// rebuildFaults are the rebuilds that nobody goes on with.
func (m *Monitor) rebuildFaults() []FaultView {
	var out []FaultView
	for _, v := range m.rebuildViews() {
		if !v.Running && v.Phase != string(operation.Copying) && m.ops.acting {
			out = append(out, FaultView{Code: "rebuild_unfinished", Server: v.Server,
				Text:   fmt.Sprintf("the rebuild of %s from %s was begun and not ended: it is not used", v.Server, v.Donor),
				Remedy: "lockstepctl call rebuild " + v.Server})
		}
	}
	return out
}
