package backend

import (
	"maps"
	"time"

	"github.com/lockstep-ha/lockstep/locks"
)

// formerSessions are the ids of this monitor's own sessions that have ended on its
// side, of which the server may not know yet, and the instants at which they had
// been opened.
type formerSessions map[uint64]time.Duration

// outlived forgets what a restart of the server has ended, when a session with an id
// is opened: after it the same ids are given to others, and a lock of another monitor
// must not be taken for one of these. Ids grow while a server lives, so that one
// that is not above the last that was seen proves a restart; and the server did not
// start before since, by its own uptime.
func (f formerSessions) outlived(id, lastID uint64, since time.Duration) {
	maps.DeleteFunc(f, func(former uint64, opened time.Duration) bool {
		return id <= lastID || former >= id || opened <= since
	})
}

// holding are the former sessions that still hold a lock: the others have ended.
func (f formerSessions) holding(row *locks.Row) formerSessions {
	out := formerSessions{}
	for _, id := range []uint64{row.ServerLock.Holder.ConnectionID, row.PrimaryLock.Holder.ConnectionID} {
		if opened, ok := f[id]; ok {
			out[id] = opened
		}
	}
	return out
}
