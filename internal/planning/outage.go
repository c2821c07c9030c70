package planning

import (
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// WritesStopped dates the outage that a run is to end.
func (r *Run) WritesStopped(at time.Time) { r.Record.WritesStoppedAt = &at }

// noteStop dates the outage that a switchover begins by setting the primary read-only.
func (r *Run) noteStop(s Servers, st Step) {
	if st.setsReadOnly() && st.Server == r.Plan.From && r.Record.WritesStoppedAt == nil {
		r.WritesStopped(r.journal.date(s))
		r.stoppedWrites = true
	}
}

// noteResumption dates the end of the outage, once the new primary can commit.
func (r *Run) noteResumption(c Cluster, s Servers) {
	to, _ := c.server(r.Plan.To)
	r.search.ongoing = false
	switch {
	case !r.promoted || !to.Writable() || r.Record.WritesResumedAt != nil || c.Now < c.BarredUntil:
	case !to.SemiSync.Blocks() && c.BarredUntil == 0:
		r.writesResumed(*r.Record.TurnedAt)
	case !to.SemiSync.Blocks():
		r.writesResumed(r.journal.date(s))
	case r.search.observe(c.afterRepointing(r.followUps), c.Index(r.Plan.To), s.Now()):
	case c.commitsHang(r.Plan.To) == "":
		r.writesResumed(r.journal.date(s))
	}
}

// awaitSearch keeps a run without further steps open until its record can show the end of the outage. It returns how soon to
// look again, or zero.
func (r *Run) awaitSearch(s Servers) time.Duration {
	waited := s.Now() - r.search.since
	if !r.search.ongoing || waited > searchLimit {
		return 0
	}
	return max(waited/20, pollPause)
}

// servesAtEnd reports whether a run that ends now leaves a primary that commits.
func (r *Run) servesAtEnd(outcome string) bool {
	from, _ := r.newest.server(r.Plan.From)
	switch {
	case outcome == operation.Abandoned:
		return false // unknown
	case r.promoted:
		return outcome == operation.Done && !r.Record.CommitsHang && !r.search.ongoing
	case r.stoppedWrites:
		return from.Up() && !r.undo.incomplete
	}
	return from.Writable() && r.newest.commitsHang(from.Name) == ""
}

func (r *Run) writesResumed(at time.Time) {
	if r.Record.WritesStoppedAt != nil && r.Record.WritesResumedAt == nil {
		r.Record.WritesResumedAt = &at
	}
}
