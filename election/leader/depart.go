package leader

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/election"
)

// depart lets a follower lead without settling. The leader's function must have returned, and Run must return next.
// Whatever goes wrong here leaves the followers to wait as they do after a crash.
func (c *campaign) depart(ctx context.Context) {
	timing := c.backend.Timing
	if c.state.Role != election.Primary || c.slow() {
		return
	}
	c.status.Store(&Status{Reason: "handing over to another candidate"})
	c.fleet.pace(c.needed, true)
	ctx, cancel := context.WithTimeout(ctx, handoverLimit(timing))
	defer cancel()
	d, proved := c.findHeir(ctx)
	if !proved {
		return
	}
	// The grant ends with this connection, and so does the offer, which keeps the other followers from taking the votes.
	for released := false; ctx.Err() == nil; time.Sleep(handoverPoll(timing)) {
		boards := c.fleet.signal(ctx, signals{leaves: true, grant: d.heir})
		if !released && count(boards, board.answered) >= c.needed { // a release cuts a connection that has not answered
			c.moveLocks(ctx, election.Decision{Release: true})
			c.log.Info().Str("event", "leadership_handed_over").Msg("another candidate may lead without waiting")
			released = true
		}
		if !d.awaited(boards, c.needed) {
			return
		}
	}
}

// findHeir offers the role, and reports whether a claim can be granted.
func (c *campaign) findHeir(ctx context.Context) (d departure, proved bool) {
	timing := c.backend.Timing
	claimBy := c.now() + claimLimit(timing)
	for ctx.Err() == nil {
		boards := c.fleet.signal(ctx, signals{leaves: true})
		if d = d.notice(boards, c.now()); !d.awaited(boards, c.needed) || d.heir == 0 && c.now() >= claimBy {
			break
		}
		if d.heir == 0 {
			time.Sleep(handoverPoll(timing))
		}
		servers, rows := c.fleet.Observe(ctx)
		var votes election.Decision
		c.state, votes = election.Step(election.Config{Mode: c.quorum, Timing: timing}, c.state, observation(c.now(), servers, rows), c.rng)
		if votes.Role != election.Primary {
			break
		}
		if d.grant(timing, votes) != 0 {
			return d, true
		}
		if d.heir != 0 {
			time.Sleep(handoverPoll(timing))
		}
	}
	return d, false
}
