package serverlist

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

func (a *addition) endIfReplicating(ctx context.Context) error {
	if !a.wasVoter() {
		return nil
	}
	if s, err := a.Inspect(ctx, a.member.Name); err == nil && len(s.Replication)+len(s.Replicas) > 0 {
		if a.endAsMember(); len(s.Replication) > 0 && !prepare.Replicates(&s.Server) {
			a.warnOfIdleMember()
			return nil
		}
		return a.startAcknowledging(ctx) // an interrupted command may not have come to it
	}
	return nil
}

// endIfNoSourceIsNeeded leaves the primary alone, and a witness that lacks the role.
func (a *addition) endIfNoSourceIsNeeded(context.Context) error {
	name := a.member.Name
	primary := a.was.Votes > 0 && name == a.view.Primary.Name
	witness := a.wasVoter() && a.was.Promotion == string(topology.MustNot) && a.answered(name)
	if primary || witness {
		a.endAsMember()
	}
	return nil
}

// fenceIntervals is how long the monitors get to end the replication of a lost server that has just returned.
const fenceIntervals = 15

// awaitFence keeps that from outdating the plan of the set-up, which also deals with a server that still replicates or does not answer.
func (a *addition) awaitFence(ctx context.Context) error {
	lost, found := a.List.Value.LostAs(a.member)
	if !found || lost.Address != a.member.Address || a.DryRun {
		return nil
	}
	lost.Added = true
	cfg := a.Cluster().WithList(members.List{Version: 1, Servers: []members.Member{lost}})
	for range fenceIntervals {
		var s inspect.Server
		err := a.with(ctx, cfg.Servers[0], func(ctx context.Context, conn *inspect.Conn) (err error) {
			s, err = conn.Read(ctx, topology.Settings{Name: lost.Name})
			return err
		})
		if err != nil || len(s.Replication) == 0 {
			break
		}
		a.Report.Progress("waiting until the monitors have ended the former replication of " + lost.Name)
		select {
		case <-ctx.Done():
			return errors.New("interrupted")
		case <-time.After(cfg.Interval):
		}
	}
	return nil
}

// setUpReplica does not touch a server to which data is being copied, unless that is a voter and does not answer the monitors.
func (a *addition) setUpReplica(ctx context.Context) error {
	name := a.member.Name
	copying := slices.ContainsFunc(a.view.Servers, func(s monitor.ServerView) bool {
		return s.Name == name && slices.Contains(s.State, topology.LabelRebuilding)
	})
	if copying && (a.answered(name) || a.was.Votes == 0) {
		a.attach = members.Attach // which also resumes a copy, or waits for one
		return nil
	}
	return a.setUpServer(ctx)
}

func (a *addition) previewReplica(context.Context) error {
	if !a.DryRun {
		return nil
	}
	steps := []string{"add " + Describe(a.member) + " to all monitors, unless it is a member"}
	if a.attach == members.Seed {
		steps = append(steps, a.copy.description)
	}
	if a.attach != "" {
		steps = append(steps, "make it replicate from the primary, if the checks of a rejoin pass, which a dry run cannot make")
	}
	if a.member.Votes > 0 {
		steps = append(steps, "give it a vote when it has caught up")
	}
	if a.attach == "" {
		steps = append(steps, "restart its IO thread, if semi-sync needs that")
	}
	return a.endWithPreview(members.Add, steps...)
}

// listReplica has the server added without a vote. An established member is left to a rejoin or a rebuild.
func (a *addition) listReplica(ctx context.Context) error {
	name := a.member.Name
	voter := slices.Contains(a.List.Value.Voters(), name) // the set-up has removed a member that was reinstalled
	if err := a.request(ctx, members.Request{Action: a.addAction(), Server: a.member}); err != nil {
		return err
	}
	if m, _ := a.List.Value.Find(name); a.attach != members.Seed && (voter || !m.Added && m.State == "") {
		if a.endAsMember(); a.attach == "" {
			return a.startAcknowledging(ctx)
		}
		a.warnOfIdleMember()
	}
	return nil
}

func (a *addition) warnOfIdleMember() {
	a.Report.Warn("%s does not replicate; lockstepctl explain says whether it needs a rejoin or a rebuild", a.member.Name)
}

// confirmReplication is for a server that gets no vote. Any other server has had to catch up for its vote.
func (a *addition) confirmReplication(ctx context.Context) error {
	if a.member.Votes > 0 {
		return nil
	}
	name := a.member.Name
	var unread error
	err := a.poll(ctx, min(a.Limit, connectTime), func() bool {
		var s inspect.Server
		s, unread = a.Inspect(ctx, name)
		return unread == nil && prepare.Replicates(&s.Server)
	})
	if err == nil {
		return nil
	}
	idle := errors.New(name + " does not replicate; lockstepctl explain says why" + thenRepeat)
	return notJoined(name, cmp.Or(ctx.Err(), unread, idle))
}

// connectTime is how long the threads of an added replica may take to be seen running.
const connectTime = 30 * time.Second

// startAcknowledging is for a server that came with a connection, on which semi-sync has no effect yet.
func (a *addition) startAcknowledging(ctx context.Context) error {
	if a.DryRun || a.attach != "" && !a.hadChannel {
		return nil
	}
	cluster, err := prepare.NewCluster(a.Cluster(), prepare.Access{Timeout: a.Timeout, Patience: a.Limit})
	if err != nil {
		return err
	}
	cluster.Waiting = a.Report.Progress
	name := a.member.Name
	if err := cluster.StartAcknowledging(ctx, name, func(s prepare.Step) { a.Report.Progress(name + ": " + s.Purpose) }); err != nil {
		a.Report.Warn("%s may not acknowledge commits yet: %v%s", name, err, thenRepeat)
	}
	return nil
}
