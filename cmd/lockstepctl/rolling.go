package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/app/rolling"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

const rollingPatience = 30 * time.Minute

type rollingFlags struct {
	rolling.Options
	dryRun, yes bool
}

func rollingCommand(a *app) *cobra.Command {
	var f rollingFlags
	cmd := &cobra.Command{
		Use: "rolling [flags] -- PROGRAM [ARG...]", Short: "Restart or upgrade all servers, one at a time",
		Long: "Run PROGRAM on this host once for each server, while that server is drained and in\n" +
			"maintenance: first for the replicas, then after a switchover for the former primary.\n" +
			"PROGRAM finds the server in $LOCKSTEP_SERVER and $LOCKSTEP_ADDRESS (HOST:PORT). The next\n" +
			"server follows when this one has restarted and caught up. A cluster has one run at a time.\n\n" +
			"With --config, it verifies that each server has started with the drop-in of prepare.\n" +
			"The first failure stops the run, with the primary in service. Repeat the command to\n" +
			"continue. See docs/operate/maintenance.md.",
		Example: `  lockstepctl rolling -- sh -c 'ssh "root@${LOCKSTEP_ADDRESS%:*}" systemctl restart mariadb'` + "\n" +
			"  lockstepctl rolling --yes --switch-back -- ./upgrade-server",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || cmd.ArgsLenAtDash() != 0 {
				return usagef("write the program after --, as in: lockstepctl rolling -- ./restart-server")
			}
			return nil
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.dryRun, "dry-run", false, "print the order of the servers and change nothing")
	flags.BoolVarP(&f.yes, "yes", "y", false, "do not ask for confirmation")
	flags.BoolVar(&f.SwitchBack, "switch-back", false, "at the end, move the primary back to where it was")
	flags.BoolVar(&f.StartOver, "start-over", false, "also visit the servers that an unfinished run has finished")
	flags.BoolVar(&f.RequireRestart, "require-restart", false, "stop if a server does not restart, instead of continuing after two minutes")
	flags.DurationVar(&f.Patience, "wait-timeout", rollingPatience, "how long to wait for a server to return and catch up")
	cmd.RunE = a.act(func(ctx context.Context, c *apiclient.Client, cluster string, args []string) error {
		f.Command = args
		return a.roll(ctx, rollingCluster{a, c, cluster}, f)
	}, func(cmd *cobra.Command) error {
		if f.Patience <= 0 {
			return usagef("--wait-timeout is %v: it must be greater than zero", f.Patience)
		}
		if err := findProgram(cmd.Flags().Arg(0)); err != nil {
			return err
		}
		if f.yes || f.dryRun {
			return nil
		}
		return a.canAsk(cmd)
	})
	return cmd
}

func (a *app) roll(ctx context.Context, c rollingCluster, f rollingFlags) (err error) {
	if f.Dir, err = stateDir(); err != nil {
		return err
	}
	// Progress goes to standard error: a closed pipe on standard output would end the process midway.
	progress := *a
	progress.stdout, progress.output, progress.colour = a.stderr, formatTable, false
	c.a = &progress
	f.Cluster, f.SwitchoverRefusals = c, c.switchoverRefusals
	f.Report = func(line string) { _, _ = fmt.Fprintf(a.stderr, "%s  %s\n", clock(time.Now()), clean(line)) }
	f.Program = func(ctx context.Context, s monitor.ServerView) error { return a.runProgram(ctx, f.Command, c.name, s) }
	if a.config != "" {
		if err := a.useServers(&f.Options, c.name); err != nil {
			return err
		}
	}
	run, err := rolling.New(ctx, f.Options)
	if err != nil {
		return markRefusal(err)
	}
	defer run.Close()
	if slices.Contains(run.Plan.Servers, run.Plan.Primary) || f.SwitchBack && run.Plan.SwitchBack != run.Plan.Primary {
		run.Plan.Notes = append(run.Plan.Notes, c.switchoverNotes(ctx)...)
	}
	plan := answer{data: run.Plan, text: func(p *page) { showRollingPlan(p, run.Plan) }}
	if f.dryRun {
		return a.print(plan)
	}
	if err := progress.print(plan); err != nil {
		return err
	}
	if !f.yes {
		if err := a.confirm(ctx, "Start?"); err != nil {
			return err
		}
	}
	if err := run.Execute(ctx); err != nil {
		return markRefusal(err)
	}
	return a.print(answer{data: run.Plan, text: func(p *page) { p.line("Done.") }})
}

func markRefusal(err error) error {
	if errors.As(err, new(*rolling.RefusedError)) {
		return cmderr.Mark(cmderr.ErrRefused, err.Error())
	}
	return err
}

// useServers adds the parts of a run that log in to the servers, with the monitor's account of --config.
func (a *app) useServers(o *rolling.Options, name string) error {
	cfg, err := a.configuredCluster(name)
	if err != nil {
		return err
	}
	cluster, err := prepare.NewCluster(cfg, prepare.Access{Timeout: a.timeout, Patience: defaultWaitTimeout})
	o.LogTransaction = func(ctx context.Context, primary monitor.Endpoint) error {
		return cluster.LogTransaction(ctx, topology.Settings{Name: primary.Name, Address: primary.Address})
	}
	report := o.Report
	o.CheckStartup = func(ctx context.Context, server, primary string) (string, error) {
		found, err := cluster.CheckStartup(ctx, server, primary)
		if found.Problem != "" && !found.Unsafe {
			report("warning: " + found.Problem)
			return "", err
		}
		return found.Problem, err
	}
	return err
}

func showRollingPlan(p *page, plan rolling.Plan) {
	p.line("Cluster %s, primary %s:", clean(plan.Cluster), clean(plan.Primary))
	for i, name := range plan.Servers {
		first := ""
		if name == plan.Primary {
			first = "switch over, then "
		}
		p.line("    %d. %srun the program for %s", i+1, first, clean(name))
	}
	if plan.SwitchBack != "" {
		p.line("    %d. switch back to %s", len(plan.Servers)+1, clean(plan.SwitchBack))
	}
	if len(plan.Done) > 0 {
		p.line("Finished by an earlier run: %s. --start-over visits them again.", clean(strings.Join(plan.Done, ", ")))
	}
	if len(plan.LeftOut) > 0 {
		p.line("In maintenance, and left out: %s.", clean(strings.Join(plan.LeftOut, ", ")))
	}
	for _, note := range plan.Notes {
		p.line("Note: %s.", clean(note))
	}
}

// stateDir follows the XDG base directory specification.
func stateDir() (string, error) {
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "lockstep"), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("there is no directory for the progress: %w; set XDG_STATE_HOME", err)
	}
	return filepath.Join(home, ".local", "state", "lockstep"), nil
}

// rollingCluster implements rolling.Cluster.
type rollingCluster struct {
	a    *app
	c    *apiclient.Client
	name string
}

// View implements rolling.Cluster.
func (r rollingCluster) View(ctx context.Context) (monitor.View, error) {
	ctx, cancel := context.WithTimeout(ctx, r.a.timeout)
	defer cancel()
	return r.c.Cluster(ctx, r.name)
}

// Command implements rolling.Cluster.
func (r rollingCluster) Command(ctx context.Context, command monitor.Command) error {
	reply, err := r.a.send(ctx, r.c, r.name, command)
	p, answered := errors.AsType[*apiclient.Problem](err)
	if answered && len(p.Refusals) > 0 {
		var reasons []string
		for _, refusal := range p.Refusals {
			reasons = append(reasons, strings.TrimSuffix(refusal.Text+" ("+refusal.Remedy+")", " ()"))
		}
		if command.Action == monitor.ActHoldRolling {
			return &rolling.RefusedError{Reason: strings.Join(reasons, "; ")}
		}
		return cmderr.Mark(rolling.ErrNotStarted, fmt.Sprintf("%s is refused: %s", command.Action, strings.Join(reasons, "; ")))
	}
	if answered && p.Code == "busy" {
		return cmderr.Mark(rolling.ErrNotStarted, err.Error())
	}
	if command.DryRun && reply.Plan != nil { // the run previews each operation just before it starts it
		r.a.warnOf(reply.Plan)
	}
	if err != nil || reply.ID == "" {
		return err
	}
	return r.a.await(ctx, r.c, r.name, reply, defaultWaitTimeout)
}

// switchoverRefusals returns none if the monitor does not say.
func (r rollingCluster) switchoverRefusals(ctx context.Context) []operation.Refusal {
	ctx, cancel := context.WithTimeout(ctx, r.a.timeout)
	defer cancel()
	_, err := r.c.Command(ctx, r.name, monitor.Command{Action: monitor.ActSwitchover, DryRun: true})
	if p, answered := errors.AsType[*apiclient.Problem](err); answered {
		return p.Refusals
	}
	return nil
}

// switchoverNotes previews the run's switchover. It overrides refusals, because the restarts may remove their causes.
func (r rollingCluster) switchoverNotes(ctx context.Context) (notes []string) {
	plan := r.a.planOf(ctx, r.c, r.name, monitor.Command{Action: monitor.ActSwitchover, Force: true})
	if plan == nil {
		return []string{"The switchover cannot be planned yet, so its warnings appear when it starts. " +
			"Stop programs that write with an account that bypasses read_only, such as pt-heartbeat"}
	}
	for _, objection := range plan.Overrides {
		notes = append(notes, "The switchover would be refused now: "+objection)
	}
	for _, note := range plan.Notes {
		notes = append(notes, "For the switchover: "+note)
	}
	return notes
}
