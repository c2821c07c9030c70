package watch

import (
	"github.com/lockstep-ha/lockstep/internal/base/throttle"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

// noteThrottling has no figures, because each new text is logged.
const noteThrottling = "writes are slowed, because the replicas' backlog has exceeded max_catch_up"

// AddBacklog needs the forecast in v.Operations.
func (b *Builder) AddBacklog(v *view.View, s *snapshot.Snapshot, primary int) {
	state := b.Store.State()
	v.Notes = append(v.Notes, throttleNotes(s.Servers, state)...)
	limit, meter := b.Env.Policy.MaxCatchUp, &b.Planner.Backlog
	if limit <= 0 {
		*meter = throttle.Meter{}
		return
	}
	*meter = meter.Next(throttle.Input{
		Now: s.Now, Interval: s.Timing.Interval, Limit: limit, Replicas: applyingSuccessors(s.Servers, s.Graph, primary, v.Operations),
		Delayed: primary >= 0 && throttle.CommitDelayOf(&s.Servers[primary], state.GroupCommit).Added() > 0,
	})
	if v.Backlog = view.BacklogView(meter.Signal); v.Backlog.Throttling {
		v.Notes = append(v.Notes, noteThrottling)
	}
}

// throttleNotes names the servers that show a monitor's commit delay or speed limit.
func throttleNotes(servers []topology.Server, state *store.State) (notes []string) {
	for i := range servers {
		sv := &servers[i]
		if s := throttle.CommitDelayOf(sv, state.GroupCommit); sv.Up() && s.Changed() {
			notes = append(notes, sv.Name+" delays its commits for max_catch_up; its own settings are "+s.OwnText())
		}
		if s := throttle.SpeedLimitOf(sv, state.SpeedLimits); sv.Up() && s.Changed() {
			notes = append(notes, sv.Name+" reads the binary log slowly for max_catch_up; its own setting is "+s.OwnText())
		}
	}
	return notes
}

// applyingSuccessors lists the replicas that a failover could promote and whose backlog fewer writes would shorten.
func applyingSuccessors(servers []topology.Server, g topology.Graph, primary int, forecast view.OperationsView) (out []throttle.Replica) {
	if primary < 0 || forecast.Next == "" {
		return nil
	}
	for i := range servers {
		s, link := &servers[i], topology.LinkTo(servers, g, primary, i)
		if _, rejected := forecast.Rejected[s.Name]; rejected || !s.Up() || link == nil || !link.Running() {
			continue
		}
		out = append(out, throttle.Replica{Name: s.Name, At: s.SentAt, Applied: s.SlavePos, Backlog: s.Unapplied(link),
			Excused: s.Locked || s.Activity.Backup || s.Activity.Blocked})
	}
	return out
}
