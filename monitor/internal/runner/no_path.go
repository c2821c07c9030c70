package runner

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// noPathFor is how long a failed connection counts. Only another switchover would show that the path has been repaired.
const noPathFor = 10 * time.Minute

// failedPath is a connection that a first follower could not make.
type failedPath struct {
	replica, source string
	until           time.Duration
	// boot is the run of the source. If that has ended, a crash may have caused the failure.
	boot evidence.Boot
}

// NoteNoPath remembers that a replica could not connect to a source.
func (s servers) NoteNoPath(replica, source string) {
	if sv := s.Snapshot.Server(source); sv != nil {
		s.runner.failedPaths = append(s.runner.failedPaths, failedPath{replica, source, s.Now() + noPathFor, evidence.BootOf(sv)})
	}
}

// FailedToReach reports whether a replica has recently failed to connect to a server.
func (r *Runner) FailedToReach(server string) bool {
	return slices.ContainsFunc(r.failedPaths, func(p failedPath) bool { return p.source == server })
}

func (r *Runner) forgetFailedPaths(s *snapshot.Snapshot) {
	r.failedPaths = slices.DeleteFunc(r.failedPaths, func(p failedPath) bool {
		replica, source := s.Index(p.replica), s.Index(p.source)
		if s.Now >= p.until || replica < 0 || source < 0 || evidence.BootOf(&s.Servers[source]).RestartedSince(p.boot) {
			return true
		}
		link := topology.LinkTo(s.Servers, s.Graph, source, replica)
		return link != nil && link.IO == "Yes"
	})
}

func (r *Runner) annotateFailedPaths(sv *topology.Server) {
	for _, p := range r.failedPaths {
		if p.replica == sv.Name {
			sv.CannotReach = append(sv.CannotReach, p.source)
		}
	}
}
