package history

import (
	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// access says how a server's copy may be written. The zero value allows only reads.
type access struct {
	write bool
	// session must still hold the server lock when the write arrives; zero for no such condition.
	session uint64
}

// situation is what, besides the snapshot, decides about writes.
type situation struct {
	// operates is false for a monitor that only watches.
	operates bool
	// busy is true while an operation involves the server.
	busy bool
	// unsaved is true if an operation of this monitor is on no server yet.
	unsaved bool
}

func accessTo(s *snapshot.Snapshot, i int, in situation) access {
	sv := &s.Servers[i]
	if !in.operates || in.busy || sv.Rebuilding != "" {
		return access{}
	}
	if sv.Flavor == topology.MySQL && !sv.Writable() {
		return access{} // the write would have to turn super_read_only off, which lets privileged clients write too
	}
	if s.Election.Role != election.Primary {
		// Only this monitor knows the operation that it abandoned with the majority. The primary monitor copies it on.
		return access{write: in.unsaved && sv.Name == s.Primary.Advertised && sv.Writable()}
	}
	a := access{write: true}
	if !s.Lockless() {
		if s.Rows[i].ServerLock.State != locks.Self {
			return access{}
		}
		a.session = s.Rows[i].Session
	}
	return a
}
