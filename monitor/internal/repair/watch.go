package repair

import (
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// ReadOnlyWatch tells an operator's read_only on the primary from that of fence_on_lost_majority. The fence
// needs the primary's server lock, so it did not run while this monitor held that lock. The zero value is ready.
type ReadOnlyWatch struct {
	// server was last seen writable on the lock connection session.
	server  string
	session uint64
	// byOperator lasts until the server is writable again.
	byOperator bool
}

// Observe takes in one tick.
func (w *ReadOnlyWatch) Observe(s *snapshot.Snapshot) {
	p, i := s.Current()
	if p == nil || !p.Up() || s.Rows[i].ServerLock.State != locks.Self {
		return
	}
	if p.Writable() {
		*w = ReadOnlyWatch{server: p.Name, session: s.Rows[i].Session}
	} else if p.ReadOnly == topology.Yes && w.server == p.Name && w.session == s.Rows[i].Session {
		w.byOperator = true
	}
}

func (w ReadOnlyWatch) mayBeFenced(server string) bool { return !w.byOperator || w.server != server }
