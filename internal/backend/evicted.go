package backend

import (
	"time"

	"github.com/lockstep-ha/lockstep/locks"
)

// evictionPause is how long a prober stays away after another program has killed its connection. MaxScale's
// switchover kills all administrators' sessions on the primary, looks again after 500 ms, and fails if they keep returning.
const evictionPause = time.Second

// noteEviction is called when a running server has closed the connection. The prober pauses only if another program
// held the server lock: then this monitor has no vote there to regain.
func (p *prober) noteEviction() {
	row := p.lockRow()
	if holder := row.ServerLock.Holder; row.Peer == locks.PeerNoLockstep && holder.Trusted && !holder.Former {
		p.awayUntil = p.f.cfg.Now() + evictionPause
	}
}
