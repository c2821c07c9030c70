package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/monitor"
)

// durationFlag also accepts what the configuration file does, such as 2d and 30min.
type durationFlag time.Duration

// String writes zero as the help expects it, which then shows no default.
func (d *durationFlag) String() string {
	if *d == 0 {
		return "0"
	}
	return config.Duration(*d).String()
}

// Type names the kind of value in the help.
func (d *durationFlag) Type() string { return "duration" }

// Set leaves it to the command to refuse zero and negative values.
func (d *durationFlag) Set(text string) error {
	if plain, err := time.ParseDuration(text); err == nil {
		*d = durationFlag(plain)
		return nil
	}
	return (*config.Duration)(d).UnmarshalText([]byte(text))
}

// termsFlags are the reason and the time limit of a pause or a maintenance.
type termsFlags struct {
	reason string
	limit  time.Duration
}

func (f *termsFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.reason, "reason", "", "`TEXT` that is shown wherever the setting is")
	cmd.Flags().Var((*durationFlag)(&f.limit), "for", "end the setting after this time, such as 30m or 2d")
}

func (f *termsFlags) check(cmd *cobra.Command) error {
	if cmd.Flags().Changed("for") && f.limit < time.Second {
		return usagef("--for is %v: it must be at least 1s; leave it out for no time limit", f.limit)
	}
	return nil
}

// tell sends a command with these terms.
func (f *termsFlags) tell(ctx context.Context, a *app, c *apiclient.Client, cluster string, cmd monitor.Command) error {
	if cmd.Reason = f.reason; f.limit > 0 {
		cmd.For = f.limit.String()
	}
	return a.tell(ctx, c, cluster, cmd)
}

func (a *app) pauseCommand() *cobra.Command {
	var terms termsFlags
	var force bool
	cmd := &cobra.Command{
		Use: string(monitor.ActPause), Short: "Turn automatic operations off, on all monitors", Args: argsBetween(0, 0),
		Long: "Turn automatic failover and rejoin off, on all monitors of the cluster, until resume\nor until the time of --for is up.",
	}
	terms.add(cmd)
	cmd.Flags().BoolVar(&force, "force", false, "give a time limit to a pause that has none")
	cmd.RunE = a.act(func(ctx context.Context, c *apiclient.Client, cluster string, _ []string) error {
		return terms.tell(ctx, a, c, cluster, monitor.Command{Action: monitor.ActPause, Force: force})
	}, terms.check)
	return a.withDryRun(cmd)
}

// writeTerms adds the terms of the settings below a table, unless a program reads that table.
func writeTerms(p *page, servers []monitor.ServerView, o monitor.OperationsView) {
	if p.tsv || p.noHeaders {
		return
	}
	for _, s := range servers {
		if s.Maintenance != nil {
			p.line("%s is in maintenance %s.", clean(s.Name), clean(s.Maintenance.Text))
		}
	}
	if o.Paused != "" || o.Pause != nil {
		p.line("Automatic operations are paused%s.", clean(o.Pause.Suffix()))
	}
}
