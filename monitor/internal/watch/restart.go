package watch

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor/internal/follower"
)

// watchTime is how long monitors probe often after one of them has stopped, and after it has started again.
const watchTime = 2 * time.Second

// restarts shortens the time for which a restarted monitor has no primary. It trusts a publication only once the
// publisher has used its connection, so the others probe often meanwhile. No rule depends on that.
type restarts struct {
	leaving, hasPeers atomic.Bool
	// A peer's restart is watched until watchUntil, and this monitor's own until startUntil.
	watchUntil, startUntil time.Duration
}

// AnnounceRestart implements monitor.Monitor.AnnounceRestart.
func (w *Watcher) AnnounceRestart(ctx context.Context) {
	if !w.drains.restarts.hasPeers.Load() {
		return
	}
	w.drains.restarts.leaving.Store(true)
	w.clock.Wake()
	select {
	case <-time.After(min(w.Timing().Interval, maxNotice) + presence.Slack/2):
	case <-w.stopped:
	case <-ctx.Done():
	}
}

// follow reads what the peers announce, and returns how soon to look again; zero for the regular interval.
func (r *restarts) follow(rosters []presence.Roster, hasPrimary bool, now time.Duration) (again time.Duration) {
	var known, unread bool
	for _, roster := range rosters {
		unread = unread || roster.Incomplete
		for _, p := range roster.Peers {
			if known = known || p.Status.Known; p.Status.Leaving {
				r.watchUntil = now + watchTime
			}
		}
	}
	r.hasPeers.Store(known)
	if r.startUntil == 0 {
		r.startUntil = now + watchTime
	}
	if hasPrimary {
		r.startUntil = min(r.startUntil, now)
	}
	switch starting := now < r.startUntil && (known || unread); {
	case now < r.watchUntil, starting && peerCount(rosters) <= fewPeers:
		return follower.DrainPoll
	case starting: // the others may be starting too, so the pauses double
		return max(follower.DrainPoll, watchTime-(r.startUntil-now))
	}
	return 0
}
