package backend

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/lockconn"
	"github.com/lockstep-ha/lockstep/locks"
)

// voter is a server of the present list. A prober outlives a change of its server's votes.
type voter struct {
	*prober
	votes int
}

// lossy reports whether the link to the server has recently lost packets.
func (p *prober) lossy() bool { return p.link.Lossy(p.f.cfg.Now(), p.f.cfg.Timing) }

// beginPatiently is begin for an exchange that changes nothing, and so may outlast the timeout on a lossy link.
func (p *prober) beginPatiently(parent context.Context) (context.Context, func()) {
	t, began := p.f.cfg.Timing, p.f.cfg.Now()
	server, row := p.snapshot()
	shown := began
	if server.Up() {
		shown = server.SentAt
	}
	if p.sess == nil {
		return p.begin(parent, p.link.Deadline(began, shown, began, t)-began)
	}
	ctx, stop := watch(parent, t.Timeout, t.Timeout/20, func() bool {
		now := p.f.cfg.Now()
		return now >= p.link.Deadline(began, shown, now, t) || row.ServerLock.State == locks.Self && p.silent(began)
	})
	ctx, end := p.begin(ctx, max(t.Timeout, shown+t.Lease-began))
	return ctx, func() {
		end()
		stop()
	}
}

// silent reports whether a pinged server has answered nothing for silent_primary_delay, so that it may be due for replacement.
func (p *prober) silent(began time.Duration) bool {
	delay := time.Duration(p.silentDelay.Load())
	return delay > 0 && p.f.cfg.Now() >= max(began, time.Duration(p.pingedAt.Load()))+delay
}

// inDoubt applies lockconn.MustMute or lockconn.MustCut, if this connection holds the primary lock.
func (p *prober) inDoubt(rule func([]lockconn.Vote, int, locks.Timing) bool) bool {
	if row := p.lockRow(); row.PrimaryLock.State != locks.Self {
		return false
	}
	voters, now := *p.f.voters.Load(), p.f.cfg.Now()
	votes := make([]lockconn.Vote, len(voters))
	for i, v := range voters {
		row := v.lockRow()
		votes[i] = v.link.Vote(v.votes, row, now, p.f.cfg.Timing)
	}
	return rule(votes, slices.IndexFunc(voters, func(v voter) bool { return v.prober == p }), p.f.cfg.Timing)
}

// watch returns a context that times out as soon as expired is true. That is first asked after a delay, and then once a period.
func watch(parent context.Context, delay, period time.Duration, expired func() bool) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	timer := time.AfterFunc(delay, func() {
		ticker := time.NewTicker(period)
		defer ticker.Stop()
		for !expired() {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
		}
		cancel(context.DeadlineExceeded)
	})
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}
