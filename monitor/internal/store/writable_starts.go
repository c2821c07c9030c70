package store

import (
	"maps"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// WritableStartsRow stores the StartTime with which each server was last seen to start writable, because setting the server
// read-only erases that evidence. An entry says nothing about a later start, so no monitor has to see that start.
type WritableStartsRow struct {
	single[map[string]int64]
	// unsaved were seen while this monitor could not write yet.
	unsaved map[string]int64
	// primary has started writable at primaryStart, which is stored once another server has its role.
	primary      string
	primaryStart int64
}

// Observe finds the writable starts of a tick. The start of the primary counts only if no other monitor can have opened that
// server. This monitor opens a server only after it has seen it read-only.
func (r *WritableStartsRow) Observe(s *snapshot.Snapshot) {
	if s.Election.Role == election.Secondary { // another monitor may have promoted the server
		r.unsaved, r.primary = nil, ""
		return
	}
	if r.primary != "" && r.primary != s.Primary.Current {
		r.note(r.primary, r.primaryStart)
		r.primary = ""
	}
	for i := range s.Previous {
		switch before, sv := &s.Previous[i], &s.Servers[i]; {
		case !startedWritable(s, before, sv):
		case sv.Name != s.Primary.Current:
			r.note(sv.Name, sv.StartTime)
		case s.Primary.Led && (!answers(before) || before.ReadOnly == topology.No):
			r.primary, r.primaryStart = sv.Name, sv.StartTime
		}
	}
	if len(r.unsaved) == 0 || s.Election.Role != election.Primary || r.st.Unknown(s) {
		return
	}
	next := map[string]int64{}
	maps.Copy(next, r.value)
	maps.Copy(next, r.unsaved)
	maps.DeleteFunc(next, func(server string, _ int64) bool { return s.Index(server) < 0 })
	r.set(next)
	r.unsaved = nil
}

func (r *WritableStartsRow) note(server string, startTime int64) {
	if r.unsaved == nil {
		r.unsaved = map[string]int64{}
	}
	r.unsaved[server] = startTime
}

// answers includes a primary that has failed although it answers.
func answers(sv *topology.Server) bool { return sv.Up() || sv.Evidence.Reachable() }

// startedWritable reports whether a server is writable at its first answer after a restart. That answer has to come
// promptly: after a longer silence, an operator may have opened the server. The uptime includes the crash recovery.
func startedWritable(s *snapshot.Snapshot, before, sv *topology.Server) bool {
	writable := sv.ReadOnly == topology.No || sv.FoundWritable
	if !answers(sv) || !writable || sv.Rebuilding != "" || before.StartTime == 0 || sv.StartTime == 0 {
		return false
	}
	prompt := 2*s.Timing.Interval + s.Timing.Timeout
	justRefused := before.Evidence == topology.Refused && sv.SentAt-before.SentAt <= prompt
	return !sameStart(sv, before.StartTime) && (justRefused || sv.SentAt-sv.StartedAt <= prompt)
}

func sameStart(sv *topology.Server, startTime int64) bool {
	return evidence.Run{StartTime: sv.StartTime}.Same(evidence.Run{StartTime: startTime})
}

func (r *WritableStartsRow) annotate(sv *topology.Server) {
	startTime, found := r.value[sv.Name]
	sv.StartedWritable = found && sameStart(sv, startTime)
}
