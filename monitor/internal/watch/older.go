package watch

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// olderMonitor is the value of Snapshot.OlderMonitor. It outlasts the sight of that monitor, which often vanishes together with
// the server on its host, and may be promoting that server on the other side of a partition.
type olderMonitor struct {
	text string
	// absent is true if every server has shown since absentSince that no such monitor is connected.
	absent      bool
	absentSince time.Duration
}

// after returns what is known after a tick. The rosters are nil, or in the order of the servers.
func (o olderMonitor) after(s *snapshot.Snapshot, rosters []presence.Roster, trustedUsers []string) olderMonitor {
	switch text := olderInSight(s.Rows, rosters, trustedUsers); {
	case text != "":
		return olderMonitor{text: text}
	case o.text == "" || !seesAllMonitors(s, rosters):
		return olderMonitor{text: o.text}
	case !o.absent:
		return olderMonitor{text: o.text, absent: true, absentSince: s.Now}
	case s.Now-o.absentSince < s.Timing.Settle:
		return o
	}
	return olderMonitor{}
}

func olderInSight(rows []locks.Row, rosters []presence.Roster, trustedUsers []string) string {
	if len(trustedUsers) > 0 {
		return "a MaxScale may be running (trusted_lock_users)"
	}
	for _, r := range rosters {
		for _, p := range r.Peers {
			if p.IgnoresAlone() {
				return "the monitor " + p.Name + " runs an earlier release"
			}
		}
	}
	for i := range rows {
		if h := rows[i].ServerLock.Holder; rows[i].Peer == locks.PeerNoLockstep && h.Trusted && !h.Former {
			return "a MaxScale may be running (another program has held the lock on " + rows[i].Server + ")"
		}
	}
	return ""
}

func seesAllMonitors(s *snapshot.Snapshot, rosters []presence.Roster) bool {
	for i := range s.Servers {
		if s.Servers[i].SameAs == "" && !s.Rows[i].Answered {
			return false
		}
	}
	return !Discovering(rosters)
}
