package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/serverlist"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// changeFlags are the flags that server add and server remove share.
type changeFlags struct {
	limit time.Duration
	force bool
}

func (f *changeFlags) add(cmd *cobra.Command, limit time.Duration) {
	cmd.Flags().DurationVar(&f.limit, "wait-timeout", limit, "how long to wait for the change, which continues afterwards")
	cmd.Flags().BoolVar(&f.force, "force", false, "go on although unknown connections have a monitor's account; only if they are no monitors")
}

// change is one run of server add or server remove.
type change struct {
	*serverlist.Client
	changeFlags
	a *app
	// view is the cluster before the change.
	view monitor.View
	said string
	// planned are the steps that a dry run has left out so far.
	planned []string
}

func (f *changeFlags) run(a *app, do func(ctx context.Context, c *change, name string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := a.runsOnce(cmd); err != nil {
			return err
		}
		if f.limit <= 0 {
			return usagef("--wait-timeout must be greater than zero")
		}
		if err := config.CheckValue("name", args[0]); err != nil {
			return usagef("server %q: %v", args[0], err)
		}
		client, err := a.serverList(cmd.Context(), a.cluster)
		if err != nil {
			return err
		}
		return do(cmd.Context(), &change{Client: client, changeFlags: *f, a: a}, args[0])
	}
}

// begin looks at the cluster, and refuses a change that a monitor would not follow or that none would make.
func (c *change) begin(ctx context.Context) (err error) {
	cfg := c.Cluster()
	if cfg.Operations.Schema() == "" {
		return refusef("the server list is kept in state_schema, which is empty; set it in all monitors, or edit their files")
	}
	if len(c.Objections) > 0 {
		return refusef("%v", c.Objections[0])
	}
	// It may take a wait_timeout until a published primary is believed.
	if c.view, err = (&direct{timeout: c.a.timeout + 2*(cfg.Interval+2*cfg.Timeout), peers: true}).look(ctx, cfg); err != nil {
		return err
	}
	holder := slices.IndexFunc(c.view.Monitors, func(p monitor.PeerView) bool { return p.Primary })
	switch {
	case cfg.Quorum == config.QuorumNone:
		return refusef(`with quorum = "none" there is one monitor; edit its file and reload it, which does not pause writes`)
	case c.view.Primary == nil:
		return cmderr.Mark(cmderr.ErrNoPrimary, "there is no primary, or no monitor that could make the change: "+c.view.Reason)
	case c.view.Holder == monitor.HolderUnknown:
		return refusef("an older Lockstep or a MaxScale holds the locks and would not follow the change; upgrade or stop it")
	case holder >= 0 && !c.view.Monitors[holder].Operates:
		return refusef("the primary monitor %s has no replication_user, so it changes nothing", c.view.Monitors[holder].Name)
	case c.force:
		return nil
	}
	replica := slices.IndexFunc(c.view.Servers, func(s monitor.ServerView) bool {
		return s.Name != c.view.Primary.Name && s.Votes > 0 && c.answered(s.Name)
	})
	server := c.view.Primary.Name
	if replica >= 0 {
		server = c.view.Servers[replica].Name
	}
	strangers, err := c.Strangers(ctx, server)
	if len(strangers) > 0 {
		return refusef("connected to %s with a monitor's account, and would not follow the change: %s. An older Lockstep or a MaxScale could "+
			"later count a majority of the old list: upgrade or stop it. If this is no monitor, use --force", server, strings.Join(strangers, ", "))
	}
	return err
}

func (c *change) answered(server string) bool {
	return slices.ContainsFunc(c.view.Servers, func(s monitor.ServerView) bool {
		return s.Name == server && s.Evidence == topology.Answered.String()
	})
}

// request returns when the primary monitor has accepted or refused a request. One that gets no answer is withdrawn.
func (c *change) request(ctx context.Context, r members.Request) error {
	if err := c.Read(ctx); err != nil {
		return err
	}
	if other := c.Request.Value; other.ID != "" && other.ID != c.Status.Value.Request && other.Server.Name != r.Server.Name {
		return refusef("a request about %s, by %s, has not been answered yet; repeat the command in a moment", other.Server.Name, other.By)
	}
	host, _ := os.Hostname()
	r.ID, r.By = rand.Text(), "lockstepctl on "+host
	if err := c.Send(ctx, c.view.Primary.Name, r); err != nil {
		return err
	}
	c.say("waiting for the primary monitor")
	err := c.poll(ctx, min(c.limit, members.RequestLifetime), func() bool { return c.Status.Value.Request == r.ID })
	switch {
	case err != nil:
		if c.Request.Value.ID == r.ID {
			err = errors.Join(err, c.Send(context.WithoutCancel(ctx), c.view.Primary.Name, members.Request{}))
		}
		return fmt.Errorf("the primary monitor has not answered: %w; see lockstepctl explain, and repeat the command", err)
	case c.Status.Value.Refusal != "":
		return refusef("%s", c.Status.Value.Refusal)
	}
	return nil
}

// remove returns when the stored list lacks a server, or at once if the primary monitor does not have that server.
func (c *change) remove(ctx context.Context, name string) error {
	if err := c.request(ctx, members.Request{Action: members.Remove, Server: members.Member{Name: name}}); err != nil {
		return err
	}
	return c.await(ctx, func() bool { _, listed := c.List.Value.Find(name); return !listed })
}

// await waits for the primary monitor to complete a change.
func (c *change) await(ctx context.Context, done func() bool) error {
	if err := c.poll(ctx, c.limit, done); err != nil {
		return fmt.Errorf("%w. The primary monitor continues; repeat the command to wait for it", err)
	}
	return nil
}

// poll reads the tables until a condition holds, and shows what the primary monitor waits for.
func (c *change) poll(ctx context.Context, limit time.Duration, done func() bool) error {
	end := time.After(limit)
	for {
		err := c.Read(ctx)
		if err == nil && done() {
			return nil
		}
		if c.Status.Value.Request == c.Request.Value.ID { // else the status is about an earlier request
			c.say(c.Status.Value.Waiting)
		}
		select {
		case <-ctx.Done():
			return errors.New("interrupted")
		case <-end:
			return errors.Join(errors.New(strings.TrimSuffix(fmt.Sprintf("gave up after %v: %s", limit, c.Status.Value.Waiting), ": ")), err)
		case <-time.After(c.Cluster().Interval / 4):
		}
	}
}

// say writes progress to standard error.
func (c *change) say(text string) {
	if text != "" && text != c.said {
		fmt.Fprintln(c.a.stderr, clean(text))
		c.said = text
	}
}

func (a *app) warn(format string, args ...any) {
	fmt.Fprintln(a.stderr, "lockstepctl: warning:", clean(fmt.Sprintf(format, args...)))
}

// done prints the outcome.
func (c *change) done(text string) error {
	l := listOf(c.Client)
	votes := len(l.Voters())
	if votes < 3 && c.Cluster().Quorum == config.QuorumMajorityOfAll {
		c.a.warn("with fewer than three votes, the failure of a voting server leaves no majority and no primary; add a server")
	}
	return c.a.print(answer{data: l, text: func(p *page) {
		p.line("%s; servers: %d, votes: %d, list version: %d", clean(text), len(l.Servers), votes, l.Version)
	}})
}

// preview ends a dry run. Asking the primary monitor would write to the servers, so its checks are only named.
func (c *change) preview(steps ...string) error {
	const ask = "ask the primary monitor, which refuses a change that the cluster or another monitor could not follow safely"
	return c.a.printSteps(slices.Concat(c.planned, []string{ask}, steps))
}

func (c *change) previewRemoval(name string) error {
	if name == c.view.Primary.Name {
		return refusef("%s is the primary; switch over first", name)
	}
	l := listOf(c.Client).Without(name)
	return c.preview("take the vote of "+name+" away, drain it and end its replication",
		fmt.Sprintf("remove it from all monitors, which leaves servers: %d, votes: %d", len(l.Servers), len(l.Voters())))
}
