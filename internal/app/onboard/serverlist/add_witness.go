package serverlist

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/base/members"
)

func (a *addition) endIfWorkingWitness(ctx context.Context) error {
	if a.was.Votes > 0 { // a witness is always empty, so only the loss of the monitor's account shows that it was reinstalled
		_, err := a.Inspect(ctx, a.member.Name)
		a.workingWitness = err == nil
	}
	if a.workingWitness && a.wasVoter() {
		a.endAsMember()
	}
	return nil
}

func (a *addition) setUpWitness(ctx context.Context) error {
	if a.workingWitness {
		return nil
	}
	return a.setUpServer(ctx)
}

func (a *addition) previewWitness(context.Context) error {
	if a.DryRun {
		return a.endWithPreview(members.Add, "add "+Describe(a.member)+" to all monitors as a witness, and give it a vote")
	}
	return nil
}

func (a *addition) listWitness(ctx context.Context) error {
	return a.request(ctx, members.Request{Action: members.AddWitness, Server: a.member})
}
