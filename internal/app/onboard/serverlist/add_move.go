package serverlist

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/base/members"
)

// identifyMoved reads the server at the new address. The primary monitor decides whether that server is the member.
func (a *addition) identifyMoved(ctx context.Context) (err error) {
	if a.sighting, err = a.Sight(ctx, a.member); err != nil {
		return cmderr.Refusef("%s is a member at %s, and cannot move: %v. "+
			"To replace it with a new server, run lockstepctl server remove %[1]s first", a.was.Name, a.was.Address, err)
	}
	return nil
}

func (a *addition) previewMove(context.Context) error {
	if a.DryRun {
		return a.endWithPreview(members.Move, "move all monitors from "+Describe(a.was)+" to "+Describe(a.member))
	}
	return nil
}

func (a *addition) listMove(ctx context.Context) error {
	return a.request(ctx, members.Request{Action: members.Move, Server: a.member, Found: a.sighting})
}
