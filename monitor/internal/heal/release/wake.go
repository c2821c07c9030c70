package release

import (
	"context"
	"slices"
	"sync"

	"github.com/lockstep-ha/lockstep/topology"
)

// wakeUps is enough statements to outlast the statement that turns semi-sync off and on.
const wakeUps = 200

// wakeAndEndWaits is endWaits for servers that can forget a waiting session. MariaDB 11.4.2 wakes only the commits that were
// logged since semi-sync was last turned on, so a session that has missed one moment without semi-sync sleeps through all others.
//
// Leaving semi-sync off for longer could confirm a commit if the monitor died. Instead, a second connection repeats the
// session's KILL SOFT, which only makes the session look at the setting again.
func (r *releaser) wakeAndEndWaits(ctx context.Context, list []session) (_ []session, err error) {
	var kills []string
	for _, s := range list {
		if r.Server.Flavor == topology.MariaDB && s.waitsForAcknowledgement() && r.closed[s.ID] {
			if r.waited[s.ID] && kills == nil {
				kills = slices.Repeat([]string{r.d.Kill(s.ID)}, wakeUps)
			}
			r.waited[s.ID] = true
		}
	}
	if kills == nil {
		return r.endWaits(r.control)
	}
	if r.waker == nil {
		// The connection ends with ctx. A login can take seconds, so the caller must look at the sessions again.
		if r.waker, err = r.Login.Open(ctx, setup); err != nil {
			return nil, err
		}
		return sessionsAfter(r.control)
	}
	var waking sync.WaitGroup
	defer waking.Wait()
	waking.Go(func() { _, _ = r.waker.Batch(append([]string{r.Guard}, kills...)...) }) // it fails once the session has ended
	return r.endWaits(r.control)
}
