package store

import (
	"cmp"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/topology"
)

// storedRun is an evidence.Run. Its instants are in milliseconds before the time of the row.
type storedRun struct {
	StartTime int64  `json:"start_time"`
	SeenMS    int64  `json:"seen_ms"`
	StartedMS *int64 `json:"started_ms,omitempty"`
}

// runsRow stores the run in which each server was last seen. The row accompanies every other change of the table, so that it is
// as new as any record that a clock step could attribute to the next run.
type runsRow struct {
	single[map[string]storedRun]
	stored, seen map[string]evidence.Run
	// outdated is true if this monitor has changed another row since.
	outdated bool
}

func (r *runsRow) apply(runs map[string]storedRun, at time.Duration) {
	r.stored = map[string]evidence.Run{}
	for name, v := range runs {
		run := evidence.Run{StartTime: v.StartTime, SeenAt: at - time.Duration(v.SeenMS)*time.Millisecond}
		if v.StartedMS != nil {
			run.Stepped, run.StartedAt = true, at-time.Duration(*v.StartedMS)*time.Millisecond
		}
		r.stored[name] = run
	}
}

// hasRuns reports whether a copy has the row. It came with the copy's other rows, so it is as new as those.
func hasRuns(held string) bool { return held != "" }

// annotate corrects the start of a server whose clock has hidden its restart.
func (r *runsRow) annotate(sv *topology.Server) {
	if sv.Up() && sv.StartTime != 0 {
		r.seen[sv.Name] = evidence.RunOf(sv, r.seen[sv.Name], r.stored[sv.Name])
	}
	if run := r.seen[sv.Name]; run.Stepped {
		sv.StartedAt = max(sv.StartedAt, run.StartedAt)
	}
}

func (r *runsRow) save() {
	if r.stored != nil && !r.outdated || len(r.seen) == 0 {
		return
	}
	runs, now := map[string]storedRun{}, r.st.env.Clock.Now()
	for _, name := range r.st.env.Servers {
		run := cmp.Or(r.seen[name], r.stored[name])
		if stored, ok := r.stored[name]; ok && stored.SeenAt > run.SeenAt && !run.Stepped {
			run = stored // another monitor has seen the server since
		}
		v := storedRun{StartTime: run.StartTime, SeenMS: (now - run.SeenAt).Milliseconds()}
		if run.Stepped {
			v.StartedMS = new((now - run.StartedAt).Milliseconds())
		}
		runs[name] = v
	}
	r.set(runs)
	r.outdated = false
}
