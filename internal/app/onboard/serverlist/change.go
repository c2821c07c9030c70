package serverlist

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/seam"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// Options are what Add and Remove have in common.
type Options struct {
	// Timeout bounds the wait for an answer, and Limit each wait for the primary monitor.
	Timeout, Limit time.Duration
	// Force goes on although unknown connections have a monitor's account.
	Force  bool
	DryRun bool
	// ConfigPath names the configuration file in messages.
	ConfigPath string
	// Look returns the view of a monitor that takes no lock, including the other monitors.
	Look   func(ctx context.Context, cfg config.Cluster, timeout time.Duration, options ...monitor.Option) (monitor.View, error)
	Report Reporter
}

// Reporter tells the operator what happens during a change. Its texts can come from the servers.
type Reporter interface {
	// Progress is called at every poll, so its text can be empty or repeated.
	Progress(text string)
	// CopyProgress says how far the copy to a server is.
	CopyProgress(server, phase string, percent float64, text string)
	Warn(format string, args ...any)
	// DropIn shows the lines that the operator has to add to a my.cnf.
	DropIn(text string)
}

// Outcome is the end of a change that has not failed.
type Outcome struct {
	// Text says what has become of the server, and List has the members afterwards.
	Text string
	List members.List
	// Planned replaces both after a dry run that has found something to do.
	Planned []string
}

// change is one run of Add or Remove.
type change struct {
	*Client
	Options
	// view is the cluster before the change.
	view monitor.View
	// forecast is for that view.
	forecast members.Forecast
}

// begin looks at the cluster, and refuses a change that a monitor would not follow or that none would make.
func (c *change) begin(ctx context.Context) (err error) {
	cfg := c.Cluster()
	if cfg.Operations.Schema() == "" {
		return cmderr.Refusef("the server list is kept in state_schema, which is empty; set it in all monitors, or edit their files")
	}
	if len(c.Objections) > 0 {
		return cmderr.Refusef("%v", c.Objections[0])
	}
	forecasts := seam.Forecasts[monitor.Monitor](func(f members.Forecast) { c.forecast = f })
	// It may take a wait_timeout until a published primary is believed.
	if c.view, err = c.Look(ctx, cfg, c.Timeout+2*(cfg.Interval+2*cfg.Timeout), forecasts); err != nil {
		return err
	}
	holder := slices.IndexFunc(c.view.Monitors, func(p monitor.PeerView) bool { return p.Primary })
	switch {
	case cfg.Quorum == config.QuorumNone:
		return cmderr.Refusef(`with quorum = "none" there is one monitor; edit its file and reload it, which does not pause writes`)
	case c.view.Primary == nil:
		return cmderr.Mark(cmderr.ErrNoPrimary, "there is no primary, or no monitor that could make the change: "+c.view.Reason)
	case c.view.Holder == monitor.HolderUnknown:
		return cmderr.Refusef("an older Lockstep or a MaxScale holds the locks and would not follow the change; upgrade or stop it")
	case holder >= 0 && !c.view.Monitors[holder].Operates:
		return cmderr.Refusef("the primary monitor %s has no replication_user, so it changes nothing", c.view.Monitors[holder].Name)
	case c.Force:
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
		return cmderr.Refusef("connected to %s with a monitor's account, and would not follow the change: %s. "+
			"An older Lockstep or a MaxScale could later count a majority of the old list: upgrade or stop it. "+
			"If this is no monitor, use --force", server, strings.Join(strangers, ", "))
	}
	return err
}

func (c *change) answered(server string) bool {
	return slices.ContainsFunc(c.view.Servers, func(s monitor.ServerView) bool {
		return s.Name == server && s.Evidence == topology.Answered.String()
	})
}

// request returns when the primary monitor has accepted a request, or has refused it for a reason that waiting does not remove.
func (c *change) request(ctx context.Context, r members.Request) error {
	c.Report.Progress("waiting for the primary monitor")
	return c.repeatWhileRefused(ctx, func(ctx context.Context) (members.Status, error) {
		err := c.awaitAnswer(ctx, r)
		return c.Status.Value, err
	})
}

// repeatPause spares the servers the queries of a plan.
const repeatPause = 2 * time.Second

// repeatWhileRefused asks again for as long as the primary monitor expects its refusal to end.
func (o Options) repeatWhileRefused(ctx context.Context, ask func(context.Context) (members.Status, error)) error {
	for began := time.Now(); ; {
		status, err := ask(ctx)
		if err != nil || status.Refusal == "" {
			return err
		}
		if time.Since(began) >= min(o.Limit, time.Duration(status.PatienceSeconds)*time.Second) {
			return cmderr.Refusef("%s", status.Refusal)
		}
		o.Report.Progress("waiting for this to end: " + status.Refusal)
		select {
		case <-ctx.Done():
			return errors.New("interrupted")
		case <-time.After(repeatPause):
		}
	}
}

// awaitAnswer sends a request, and returns when Status has the answer. A request that gets no answer is withdrawn.
func (c *change) awaitAnswer(ctx context.Context, r members.Request) error {
	if err := c.Read(ctx); err != nil {
		return err
	}
	if other := c.Request.Value; other.ID != "" && other.ID != c.Status.Value.Request && other.Server.Name != r.Server.Name {
		return cmderr.Refusef("a request about %s, by %s, has not been answered yet; repeat the command in a moment",
			other.Server.Name, other.By)
	}
	host, _ := os.Hostname()
	r.ID, r.By = rand.Text(), "lockstepctl on "+host
	if err := c.Send(ctx, c.view.Primary.Name, r); err != nil {
		return err
	}
	err := c.poll(ctx, min(c.Limit, members.RequestLifetime), func() bool { return c.Status.Value.Request == r.ID })
	if err != nil {
		if c.Request.Value.ID == r.ID {
			err = errors.Join(err, c.Send(context.WithoutCancel(ctx), c.view.Primary.Name, members.Request{}))
		}
		return fmt.Errorf("the primary monitor has not answered: %w; see lockstepctl explain, and repeat the command", err)
	}
	return nil
}

// remove returns when the stored list lacks a server, or at once if the primary monitor does not have that server.
func (c *change) remove(ctx context.Context, name string) error {
	if err := c.request(ctx, members.Request{Action: members.Remove, Server: members.Member{Name: name}}); err != nil {
		return err
	}
	tried := false
	return c.await(ctx, func() bool {
		_, listed := c.List.Value.Find(name)
		if l := c.Status.Value.Lingering; listed && l.Server == name && !tried {
			tried = true // a server that connects again is not dead
			if err := c.closeLingering(ctx, l); err != nil {
				c.Report.Warn("cannot close the replication connection of %s: %v", name, err)
			}
		}
		return !listed
	})
}

// await waits for the primary monitor to complete a change.
func (c *change) await(ctx context.Context, done func() bool) error {
	if err := c.poll(ctx, c.Limit, done); err != nil {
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
			c.Report.Progress(c.Status.Value.Waiting)
		}
		select {
		case <-ctx.Done():
			return errors.New("interrupted")
		case <-end:
			text := fmt.Sprintf("gave up after %v: %s", limit, c.Status.Value.Waiting)
			return errors.Join(errors.New(strings.TrimSuffix(text, ": ")), err)
		case <-time.After(c.Cluster().Interval / 4):
		}
	}
}

// done ends a change.
func (c *change) done(text string) *Outcome {
	l := c.Members()
	if len(l.Voters()) < 3 && c.Cluster().Quorum == config.QuorumMajorityOfAll {
		c.Report.Warn("with fewer than three votes, the failure of a voting server leaves no majority and no primary; " +
			`add a server or a witness, or, for two servers, set quorum = "majority_of_running" in every monitor's file and restart them`)
	}
	return &Outcome{Text: text, List: l}
}

// preview ends a dry run. Asking the primary monitor would write to the servers, so its answer to the request is foreseen.
func (c *change) preview(r members.Request, steps ...string) (*Outcome, error) {
	if refusal := c.forecast(r); refusal != "" {
		return nil, cmderr.Refusef("%s", refusal)
	}
	return &Outcome{Planned: steps}, nil
}
