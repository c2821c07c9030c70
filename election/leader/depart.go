package leader

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/election"
)

// depart lets a follower lead without settling. The leader's function must have returned, and Run must return next.
// Whatever goes wrong here leaves the followers to wait as they do after a crash.
func (c *campaign) depart(ctx context.Context) {
	if c.state.Role != election.Primary {
		return
	}
	c.status.Store(&Status{Reason: "handing over to another candidate"})
	timing := c.backend.Timing
	end := c.now() + handoverLimit(timing)
	var d departure
	own := signals{leaves: true}
	for own.grant == 0 {
		boards := c.fleet.signal(ctx, own)
		if d = d.notice(boards, c.now()); !d.awaited(boards) || c.now() >= end {
			return
		}
		if d.heir == 0 {
			time.Sleep(handoverPoll(timing))
		}
		servers, rows := c.fleet.Observe(ctx)
		var votes election.Decision
		c.state, votes = election.Step(election.Config{Mode: c.quorum, Timing: timing}, c.state, observation(c.now(), servers, rows), c.rng)
		if votes.Role != election.Primary {
			return
		}
		if own.grant = d.grant(timing, votes); own.grant == 0 && d.heir != 0 {
			time.Sleep(handoverPoll(timing))
		}
	}
	boards := c.fleet.signal(ctx, own)
	c.moveLocks(ctx, election.Decision{Release: true})
	c.log.Info().Str("event", "leadership_handed_over").Msg("another candidate may lead without waiting")
	// The grant ends with this connection, and so does the offer, which keeps the other followers from taking the votes.
	for d.awaited(boards) && c.now() < end {
		time.Sleep(handoverPoll(timing))
		boards = c.fleet.signal(ctx, own)
	}
}
