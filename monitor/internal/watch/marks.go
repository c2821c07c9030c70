package watch

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/base/marks"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/follower"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// markReader adds to a passive monitor's view what the other monitors have against each server. The store is not enough for a
// router: it is read seldom, needs the monitors' names for the servers, and lacks the settings of their files.
type markReader struct {
	memory marks.Memory
	// sights and verdicts are by the server's name.
	sights   map[string]marks.Sight
	verdicts map[string]marks.Verdict
}

// addMarks comes before a view is published, so that not even the first view offers a server in maintenance.
func (w *Watcher) addMarks(ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot, v *view.View) {
	if !w.Config.Passive || fleet.Lacks(ability.Status) {
		return
	}
	config := marks.Config{Schema: w.Env.Policy.StateSchema, Names: w.Names, Interval: s.Timing.Interval}
	if w.Config.followsDSN && config.Schema == marks.NoTable { // such a DSN has no lockstepRead, but a context can ask for a replica
		for i := range v.Servers {
			view.FactsOfServer(&v.Servers[i]).Marks = marks.Verdict{Unseen: true, Advice: "add lockstepRead to the DSN"}
		}
		return
	}
	r, before := &w.marks, w.marks.verdicts
	servers := r.read(ctx, w.executor(fleet, s), config)
	r.verdicts = map[string]marks.Verdict{}
	for i, verdict := range r.memory.Judge(config, servers, s.Now) {
		name := servers[i].Name
		view.FactsOfServer(&v.Servers[i]).Marks, r.verdicts[name] = verdict, verdict
		if before[name].Problems&^verdict.Problems != 0 { // the store may still have the mark that has ended
			w.Store.Invalidate()
			w.clock.Wake()
		}
	}
}

// read looks at the servers that are due, and returns all servers.
func (r *markReader) read(ctx context.Context, x *executor.Executor, config marks.Config) []marks.Server {
	s := x.Snapshot
	looks := map[string]*marks.Look{}
	for i := range s.Servers {
		sv := &s.Servers[i]
		last, replicates := r.sights[sv.Name], len(sv.Replication) > 0
		if sv.Up() && sv.SameAs == "" && !follower.Overdue(sv, s.Now, s.Timing) && config.Due(last, s.Now, replicates) {
			looks[sv.Name] = config.Look(last, s.Now, replicates, s.Rows[i].ServerLock)
		}
	}
	finish(serversql.WithProbeLimit(ctx, config.Limit()), x, looks)
	servers, sights := make([]marks.Server, len(s.Servers)), make(map[string]marks.Sight, len(s.Servers))
	for i := range s.Servers {
		name := s.Servers[i].Name
		if sights[name] = r.sights[name]; looks[name] != nil {
			sights[name] = looks[name].Sight()
		}
		servers[i] = marks.Server{Name: name, Sight: sights[name]}
	}
	r.sights = sights
	return servers
}

// finish sends the statements of the looks, to all servers at once.
func finish(ctx context.Context, x *executor.Executor, looks map[string]*marks.Look) {
	s := x.Snapshot
	for {
		var calls []planning.Call
		for i := range s.Servers {
			sv := &s.Servers[i]
			if look := looks[sv.Name]; look != nil && !look.Done() {
				calls = append(calls, planning.Call{
					Server: sv.Name, SQL: look.Next(), Reads: true, Limit: s.Timing.Timeout, Patience: look.Patience(sv.DoneAt - sv.SentAt),
				})
			}
		}
		if len(calls) == 0 {
			return
		}
		for i, a := range x.Execute(ctx, calls) {
			var table sqlrows.Table
			if len(a.Tables) > 0 {
				table = a.Tables[0]
			}
			looks[calls[i].Server].Take(table, a.Code, a.Err)
		}
	}
}
