package serverlist

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/base/members"
)

// drainMember comes first, because the other steps may end early for a member. A new server gets its drain when it is listed.
func (a *addition) drainMember(ctx context.Context) error {
	if !a.drain || a.was.Name == "" {
		return nil
	}
	if err := a.begin(ctx); err != nil {
		return err
	}
	if a.member.Name == a.view.Primary.Name {
		return cmderr.Refusef("%s is the primary, and --drain is for a replica; switch over first", a.member.Name)
	}
	if a.DryRun {
		return nil
	}
	return a.request(ctx, members.Request{Action: members.AddDrained, Server: a.member})
}

// addAction is the request that lists a replica.
func (a *addition) addAction() members.Action {
	if _, listed := a.Members().Find(a.member.Name); a.drain && !listed {
		return members.AddDrained
	}
	return members.Add
}

func (a *addition) mentionDrain() {
	if a.DryRun {
		a.outcome.Planned = append(a.outcome.Planned, "keep readers away from "+a.member.Name+" throughout, and afterwards")
	} else {
		a.outcome.Text += ", and gets no readers"
	}
}
