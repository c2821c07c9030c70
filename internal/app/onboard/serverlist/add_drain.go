package serverlist

import (
	"context"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/base/members"
)

// checkDrain comes first, because the other steps may end early for a member.
func (a *addition) checkDrain(ctx context.Context) error {
	if !a.drain || a.was.Name == "" {
		return nil
	}
	if err := a.begin(ctx); err != nil {
		return err
	}
	if a.member.Name == a.view.Primary.Name {
		return cmderr.Refusef("%s is the primary, and --drain is for a replica; switch over first", a.member.Name)
	}
	return nil
}

// addAction is the request that lists a replica.
func (a *addition) addAction() members.Action {
	if _, listed := a.Members().Find(a.member.Name); a.drain && !listed {
		return members.AddDrained
	}
	return members.Add
}

// completeDrain drains a member only after all steps have succeeded, because nothing would warn of the drain that a refused
// command had left behind. A new server has had its drain since it was listed.
func (a *addition) completeDrain(ctx context.Context) error {
	if a.DryRun {
		a.outcome.Planned = append(a.outcome.Planned, "keep readers away from "+a.member.Name)
		return nil
	}
	if a.was.Name != "" {
		if err := a.request(ctx, members.Request{Action: members.AddDrained, Server: a.member}); err != nil {
			return fmt.Errorf("%s, but may still get readers: %w", a.outcome.Text, err)
		}
	}
	a.outcome.Text += ", and gets no readers"
	return nil
}
