package release

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/lockstep-ha/lockstep/topology"
)

// wakeUps is the size of a batch. It keeps the server busy for a good part of a long round trip.
const wakeUps = 2000

// waker is for servers that can forget a waiting session. MariaDB 11.4.2 wakes only the commits that were logged since
// semi-sync was last turned on, so a session that has missed one moment without semi-sync sleeps through all others.
//
// Leaving semi-sync off for longer could confirm a commit if the monitor died. Instead, a second connection keeps repeating
// the session's KILL SOFT, which only makes the session look at the setting again.
type waker struct {
	// waited is the session whose wait should have ended last.
	waited  uint64
	running atomic.Bool
}

// wakeForgotten must not block: the caller relies on the list to show that new writes still queue.
func (r *releaser) wakeForgotten(ctx context.Context, list []session) {
	i := slices.IndexFunc(list, func(s session) bool { return s.waitsForAcknowledgement() && r.closed[s.ID] })
	if r.Server.Flavor != topology.MariaDB || i < 0 {
		return
	}
	id := list[i].ID
	if id == r.waker.waited && r.waker.running.CompareAndSwap(false, true) {
		go func() {
			defer r.waker.running.Store(false)
			r.repeatKill(ctx, id)
		}()
	}
	r.waker.waited = id
}

// repeatKill normally ends with the session. After any other error, wakeForgotten starts it again.
func (r *releaser) repeatKill(ctx context.Context, id uint64) {
	c, err := r.Login.Open(ctx, setup)
	if err != nil {
		return
	}
	defer c.Close()
	batch := append([]string{r.Guard}, slices.Repeat([]string{r.d.Kill(id)}, wakeUps)...)
	for err == nil {
		_, err = c.Batch(batch...)
	}
}
