package watch

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// foreignMonitor is the value of Snapshot.ForeignMonitor. It outlasts the sight of that monitor, which often vanishes together with
// the server on its host, and may be promoting that server on the other side of a partition.
type foreignMonitor struct {
	text string
	// absent is true if every server has shown since absentSince that no such monitor is connected.
	absent      bool
	absentSince time.Duration
}

// after returns what is known after a tick. The rosters are nil, or in the order of the servers.
func (f foreignMonitor) after(s *snapshot.Snapshot, rosters []presence.Roster, trustedUsers []string) foreignMonitor {
	switch text := foreignInSight(s.Rows, trustedUsers); {
	case text != "":
		return foreignMonitor{text: text}
	case f.text == "" || !seesAllMonitors(s, rosters):
		return foreignMonitor{text: f.text}
	case !f.absent:
		return foreignMonitor{text: f.text, absent: true, absentSince: s.Now}
	case s.Now-f.absentSince < s.Timing.Settle:
		return f
	}
	return foreignMonitor{}
}

func foreignInSight(rows []locks.Row, trustedUsers []string) string {
	if len(trustedUsers) > 0 {
		return "a MaxScale may be running (trusted_lock_users)"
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
