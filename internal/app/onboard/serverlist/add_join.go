package serverlist

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/base/members"
)

// thenRepeat follows a failure that repeating the command alone does not resolve.
const thenRepeat = ". When that is resolved, repeat the command"

// join waits until a listed server is a replica, if it has to be one, and has its vote.
func (a *addition) join(ctx context.Context) error {
	err := a.attachToPrimary(ctx)
	if err == nil {
		err = a.awaitVote(ctx)
	}
	if err != nil {
		return notJoined(a.member.Name, err)
	}
	return nil
}

func (a *addition) attachToPrimary(ctx context.Context) error {
	if m, _ := a.Members().Find(a.member.Name); a.attach == "" || m.Votes > 0 {
		return nil
	}
	if err := a.request(ctx, members.Request{Action: a.attach, Server: a.member}); err != nil {
		return err
	}
	if err := a.await(ctx, func() bool { return a.Status.Value.Operation == "" }); err != nil {
		return err
	}
	if failure := a.Status.Value.Failure; failure != "" {
		return errors.New(failure + thenRepeat)
	}
	return nil
}

func (a *addition) awaitVote(ctx context.Context) error {
	name, status := a.member.Name, &a.Status.Value
	var m members.Member
	asked := status.Request
	err := a.await(ctx, func() bool {
		m, _ = a.Members().Find(name)
		return m.State != members.Joining || status.Request == asked && status.Failure != ""
	})
	if err == nil && m.State == members.Joining {
		return errors.New(status.Failure + thenRepeat)
	}
	if err == nil && (m.Name == "" || m.State == members.Leaving) {
		return errors.New(name + " has been removed meanwhile")
	}
	return err
}

// notJoined adds to an error what has become of the server.
func notJoined(name string, err error) error {
	if errors.Is(err, cmderr.ErrRefused) {
		err = fmt.Errorf("%w%s", err, thenRepeat)
	}
	return fmt.Errorf("%w. %s is a member without a vote; to give it up, run lockstepctl server remove %[2]s --config FILE", err, name)
}

// finish returns the last step, which stamps the server and says what is left to the operator. outcome words the result.
func finish(outcome func(members.Member) string) addStep {
	return func(a *addition, ctx context.Context) error {
		if err := a.ExtendStamps(ctx); err != nil {
			a.Report.Warn("%v; run lockstepctl prepare --apply, so that other clusters leave %s alone", err, a.member.Name)
		}
		if a.copy.replacedLogins != "" {
			a.Report.Warn("%s", a.copy.replacedLogins)
		}
		a.adviseProtection(ctx)
		a.outcome = a.done(outcome(a.member))
		return nil
	}
}
