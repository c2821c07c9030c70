package store

import (
	"maps"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// restores finds the copies into which a dump may be being loaded. They stay stale, and are repaired after a later read.
type restores struct {
	// filled has the run of each server whose copy had rows at the last read.
	filled map[string]evidence.Boot
	// emptiedAt is when such a copy was found without rows.
	emptiedAt map[string]time.Duration
}

func (r restores) read(s *snapshot.Snapshot, found map[string]map[string]row, now time.Duration) {
	maps.DeleteFunc(r.emptiedAt, func(_ string, at time.Duration) bool { return now-at >= statetable.RestoreGrace })
	for i := range s.Servers {
		sv := &s.Servers[i]
		rows, read := found[sv.Name]
		boot, wasFilled := r.filled[sv.Name]
		switch {
		case sv.Rebuilding != "":
			delete(r.filled, sv.Name)
			delete(r.emptiedAt, sv.Name)
		case !read:
		case len(rows) > 0:
			r.filled[sv.Name] = evidence.BootOf(sv)
			delete(r.emptiedAt, sv.Name)
		case wasFilled:
			if delete(r.filled, sv.Name); !evidence.BootOf(sv).RestartedSince(boot) {
				r.emptiedAt[sv.Name] = now
			}
		}
	}
}

func (r restores) loading(server string) bool {
	_, emptied := r.emptiedAt[server]
	return emptied
}
