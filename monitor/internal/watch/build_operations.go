package watch

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/failover"
	"github.com/lockstep-ha/lockstep/monitor/internal/runner"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// operationsView says what the monitor does on its own. The Actor adds what it waits for, and the forecast.
func (b *Builder) operationsView(s *snapshot.Snapshot) view.OperationsView {
	p := b.Env.Policy
	v := view.OperationsView{AutoFailover: p.AutoFailover, AutoRejoin: p.AutoRejoin, Joining: b.Runner.Joining(),
		Rejected:   map[string]string{},
		Rebuilding: rebuildViews(b.Store.Rebuilds.OfMembers(), b.Runner, b.Env.Clock.Wall()),
		Blocked:    failover.Gate{Cooldown: b.Failover.Gate(s, s.Now).Cooldown}.Reason(), Failed: b.Failover.Verdict().Failed}
	if partner, _ := s.Partner(); partner != nil {
		v.Partner, v.NotAlone = partner.Name, b.Planner.WhyNotAlone(s)
	}
	if state := b.Store.State(); state.Paused {
		v.Pause = b.TermsView(state.PauseTerms)
		v.Paused = failover.Gate{Paused: true, PauseTerms: v.Pause.Suffix()}.Reason()
	}
	if r := b.Runner.Current(); r != nil {
		v.Running = &view.RunningView{ID: r.Record.ID, Kind: r.Plan.Kind, From: r.Plan.From, To: r.Plan.To, Remedy: r.Remedy()}
		stillStopped := r.Record.WritesStoppedAt != nil && r.Record.WritesResumedAt == nil
		view.SetCommitsWait(v.Running, r.Plan.Kind == operation.Failover && r.Record.TurnedAt != nil && stillStopped)
		if n := len(r.Record.Steps); n > 0 {
			st := r.Record.Steps[n-1]
			v.Running.Step, v.Running.Detail = st.Server+": "+st.Name, st.Detail
		}
	}
	return v
}

// rebuildViews are the rebuilds that have not ended.
func rebuildViews(rows map[string]store.Rebuild, r *runner.Runner, now time.Time) []view.RebuildView {
	out := []view.RebuildView{}
	if len(rows) == 0 {
		return out
	}
	for _, target := range slices.Sorted(maps.Keys(rows)) {
		row := rows[target]
		run := r.On(target)
		if run != nil && run.Plan.Kind != operation.Rebuild && (run.Plan.Kind != operation.Flashback || row.Phase == operation.Over) {
			run = nil
		}
		if row.Phase == operation.Over && run == nil {
			continue
		}
		v := view.RebuildView{Server: target, Donor: row.Donor, Method: row.Method, Phase: string(row.Phase), Operation: row.Operation,
			Running: run != nil}
		if run != nil {
			v.ElapsedMS = now.Sub(run.Record.StartedAt).Milliseconds()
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

// MaxReason bounds Command.Reason, in characters.
const MaxReason = 200

// TermsView returns nil for a setting without terms.
func (p *Parts) TermsView(t store.Terms) *view.TermsView {
	v := view.TermsView{Reason: t.Reason}
	var words []string
	if t.Limited() {
		v.Until = p.Env.Clock.Wall().Add(t.Left(p.Env.Clock.Now())).Round(time.Second).UTC()
		words = append(words, "until "+v.Until.Format(time.DateTime+" MST"))
	}
	if t.Reason != "" {
		words = append(words, fmt.Sprintf("(reason: %.*q)", MaxReason, t.Reason))
	}
	if v.Text = strings.Join(words, " "); v.Text == "" {
		return nil
	}
	return &v
}
