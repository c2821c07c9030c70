package main

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/serverlist"
	"github.com/lockstep-ha/lockstep/monitor"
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

// open checks the command line of a change to a server, and reads the server list.
func (f *changeFlags) open(a *app, cmd *cobra.Command, server string) (*serverlist.Client, serverlist.Options, error) {
	o := serverlist.Options{Timeout: a.timeout, Limit: f.limit, Force: f.force, DryRun: a.dryRun, Report: &changeReporter{a: a}}
	o.Look = func(ctx context.Context, cfg config.Cluster, timeout time.Duration, options ...monitor.Option) (monitor.View, error) {
		return (&direct{timeout: timeout, peers: true, options: options}).look(ctx, cfg)
	}
	if err := a.runsOnce(cmd); err != nil {
		return nil, o, err
	}
	if f.limit <= 0 {
		return nil, o, usagef("--wait-timeout must be greater than zero")
	}
	if err := config.CheckValue("name", server); err != nil {
		return nil, o, usagef("server %q: %v", server, err)
	}
	list, err := a.serverList(cmd.Context(), a.cluster)
	o.ConfigPath = a.config // only now, because reading the file fills in the default
	return list, o, err
}

func (a *app) printChange(outcome *serverlist.Outcome, err error) error {
	if err != nil {
		return err
	}
	if outcome.Planned != nil {
		return a.printSteps(outcome.Planned)
	}
	l := outcome.List
	return a.print(answer{data: l, text: func(p *page) {
		p.line("%s; servers: %d, votes: %d, list version: %d", clean(outcome.Text), len(l.Servers), len(l.Voters()), l.Version)
	}})
}

// changeReporter writes the progress of a change to standard error.
type changeReporter struct {
	a    *app
	said string
}

// Progress implements serverlist.Reporter.
func (r *changeReporter) Progress(text string) {
	if text != "" && text != r.said {
		fmt.Fprintln(r.a.stderr, clean(text))
		r.said = text
	}
}

// CopyProgress implements serverlist.Reporter.
func (r *changeReporter) CopyProgress(server, phase string, percent float64, text string) {
	r.Progress(server + ": " + progressText(phase, math.Floor(percent/10)*10, text))
}

// Warn implements serverlist.Reporter.
func (r *changeReporter) Warn(format string, args ...any) { r.a.warn(format, args...) }

// DropIn implements serverlist.Reporter.
func (r *changeReporter) DropIn(text string) { fmt.Fprint(r.a.stderr, text) }
