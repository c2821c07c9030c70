package serverlist

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor"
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
		a.adviseProtection()
		a.outcome = a.done(outcome(a.member))
		return nil
	}
}

// adviseProtection names what a cluster that began with two servers has to change to benefit from more.
func (c *change) adviseProtection() {
	l, cfg := c.Members(), c.Cluster()
	withData := slices.DeleteFunc(slices.Clone(l.Servers), func(m members.Member) bool { return m.Witness })
	semiSync := slices.ContainsFunc(c.view.Servers, func(s monitor.ServerView) bool { return s.SemiSync != nil && s.SemiSync.Primary })
	if len(withData) >= 3 && !semiSync && !cfg.Operations.LeaveSemiSync {
		c.Report.Warn("replication is asynchronous, so a failover can lose the last commits; for lossless semi-sync, run " +
			"lockstepctl prepare --config FILE -u ADMIN -p --apply --drop-ins DIR, and install the drop-ins as it says")
	}
	if len(l.Voters()) >= 3 && cfg.Quorum == config.QuorumMajorityOfRunning {
		c.Report.Warn("majority_of_running lets both sides of a split network act; " +
			"remove quorum from every monitor's file, and restart the monitors")
	}
}
