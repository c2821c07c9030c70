package store

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// restartOver is how long a server must run for its announcement to end early. A package upgrade can start it twice.
	restartOver = 2 * time.Minute
)

// RestartRows store when each server's stop hook last announced a restart. A row's time is all that it says.
// They hold back alarms, and let the primary of a pair go on alone.
type RestartRows struct {
	perServer[struct{}]
	announcedAt map[string]time.Duration
	// unsaved were announced to this monitor, which may not have been allowed to write yet.
	unsaved map[string]bool
}

func (r *RestartRows) register(st *Store) {
	r.announcedAt, r.unsaved = map[string]time.Duration{}, map[string]bool{}
	r.perServer.register(st, "restarting ", earliest|routine, func(server string, _ struct{}, at time.Duration) {
		if !r.unsaved[server] {
			r.announcedAt[server] = at
		}
	})
}

// Announce notes that a server is about to stop, unless it has stopped already: systemd also runs the hook after a crash.
func (r *RestartRows) Announce(s *snapshot.Snapshot, server string) bool {
	if sv := s.Server(server); !sv.Up() && sv.Evidence != topology.TimedOut {
		return false
	}
	r.announcedAt[server], r.unsaved[server] = s.Now, true
	r.Review(s)
	return true
}

// Review forgets the announcements that have ended, and saves new ones as soon as this monitor may.
func (r *RestartRows) Review(s *snapshot.Snapshot) {
	for server := range r.announcedAt {
		if !r.Announced(s, server) {
			delete(r.announcedAt, server) // a crash from now on is not part of that restart
			delete(r.unsaved, server)
		}
	}
	if len(r.unsaved) == 0 || s.Election.Role != election.Primary || r.st.Unknown(s) {
		return
	}
	for _, server := range slices.Sorted(maps.Keys(r.unsaved)) {
		r.set(server, struct{}{})
	}
	clear(r.unsaved)
}

// Announced reports whether a server is in an announced restart.
func (r *RestartRows) Announced(s *snapshot.Snapshot, server string) bool {
	at, found := r.announcedAt[server]
	if !found || s.Index(server) < 0 || s.Now-at >= report.RestartGrace {
		return false
	}
	sv := s.Server(server)
	return !sv.Up() || s.Now-max(at, sv.StartedAt) < restartOver
}

// Pending reports whether a server has announced a restart and is still in the run that is about to end.
func (r *RestartRows) Pending(s *snapshot.Snapshot, server string) bool {
	sv := s.Server(server)
	return r.Announced(s, server) && (!sv.Up() || evidence.BootOf(sv).RanAt(r.announcedAt[server]))
}
