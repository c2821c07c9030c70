package monitor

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

// AnnounceRestart asks the other monitors to probe often, so that the next process of this one finds the primary at
// once. If there are any, it returns after an interval, in which they notice. Run must still be running.
func (m *Monitor) AnnounceRestart(ctx context.Context) {
	if !m.drains.restarts.hasPeers.Load() {
		return
	}
	m.drains.restarts.leaving.Store(true)
	m.clock.Wake()
	select {
	case <-time.After(min(m.Timing().Interval, maxNotice) + presence.Slack/2):
	case <-m.stopped:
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
