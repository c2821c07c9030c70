package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Defaults of the flags of call.
const (
	defaultWaitTimeout = 5 * time.Minute
	rebuildWaitTimeout = 24 * time.Hour
	defaultRelease     = time.Minute
)

// callCommand is the earlier spelling of the commands for lockstepd, and the parent of maxctrl's.
func callCommand(a *app) *cobra.Command {
	call := commandGroup("call", "Another spelling of the operations, which also work without call", "")
	call.AddCommand(append(a.callCommands(), moduleCommand(a))...)
	return call
}

func (a *app) callCommands() []*cobra.Command {
	return []*cobra.Command{
		a.operationCommand(operationText{
			action: monitor.ActFailover, use: "failover [SERVER]", short: "Replace a primary that has failed",
			long: "Promote SERVER, or by default the most advanced replica, to replace a\n" +
				"primary that does not answer.",
			risk: "Transactions that only the failed primary has are lost.",
		}),
		a.operationCommand(operationText{
			action: monitor.ActSwitchover, use: "switchover [SERVER]", short: "Move the primary to another server",
			long: "Make SERVER the primary, or by default the best candidate. No\n" +
				"acknowledged write is lost. While it runs, writes are refused for a moment.",
		}),
		a.operationCommand(operationText{
			action: monitor.ActRejoin, use: "rejoin SERVER", short: "Make a server replicate from the primary", least: 1,
			long: "Make SERVER read-only and have it replicate from the primary. This is refused if\n" +
				"SERVER has transactions that the primary lacks.",
		}),
		a.operationCommand(operationText{
			action: monitor.ActResetReplication, use: "reset-replication [SERVER]", short: "Delete all binary logs and set up replication again",
			long: "Delete the binary logs and GTID positions of all servers, and make the others\n" +
				"replicate from SERVER, or by default from the primary. Data is not compared.",
			risk: "The binary logs and positions of all servers are deleted. Data is not compared, so any differences remain.",
		}),
		a.operationCommand(operationText{
			action: monitor.ActRebuild, use: "rebuild SERVER", short: "Replace a server's data with a copy", least: 1, from: true, limit: rebuildWaitTimeout,
			long: "Replace the data of SERVER with a copy of another server, and make it replicate from the\n" +
				"primary. Use it if a server cannot rejoin. Without --from a replica is copied, or\n" +
				"the primary if there is none.\n\n" +
				"Unless rebuild_user or rebuild_command is set, the copy needs an administrator's login, which\n" +
				"lockstepd uses for this rebuild only. See docs/operate/rebuild.md.",
			risk: "All data on the server is deleted.",
		}),
		a.operationCommand(operationText{
			action: monitor.ActFlashback, use: "flashback SERVER", short: "Undo what only a former primary has, and rejoin it", least: 1,
			limit: rebuildWaitTimeout,
			long: "Disconnect the clients of SERVER, save the transactions that the primary lacks to salvage_dir,\n" +
				"undo them, and make SERVER replicate. It is refused if they cannot be undone exactly.\n" +
				"See docs/runbooks/rejoin-refused.md#healing.",
			risk: "The transactions that only the server has are undone, and its binary logs are deleted.",
		}),
		a.operationCommand(operationText{
			action: monitor.ActRelocate, use: "relocate SERVER --below OTHER", short: "Move a replica below another server", least: 1, below: true,
			long: "Make SERVER replicate from OTHER, which is another replica or the primary. Its own\n" +
				"replicas move with it. See docs/operate/topology.md#moving-a-replica.",
		}),
		a.releaseCommand(),
		a.plainCommand(monitor.ActCancel, "Stop the running operation before its next step",
			"Stop the operation that moves the primary before its next step, and undo what can be\nundone. Once the new primary is published it is too late."),
		a.plainCommand(monitor.ActAcknowledge, "Acknowledge a failover and allow the next one",
			"After a failover, automatic failover is blocked for failover_block. This ends the block.\n"+
				"It also clears the faults undone_elsewhere and tables_unchecked."),
		a.pauseCommand(),
		a.plainCommand(monitor.ActResume, "Turn automatic operations on again", "Turn automatic operations on again after pause, on all monitors of the cluster."),
	}
}

// act makes a cobra function of what works against a daemon only. The checks are
// of the command line.
func (a *app) act(f func(ctx context.Context, c *apiclient.Client, cluster string, args []string) error,
	checks ...func(*cobra.Command) error) func(*cobra.Command, []string) error {
	return a.withClient(func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		cluster, err := a.clusterName(cmd.Context(), c, a.cluster)
		if err != nil {
			return err
		}
		return f(cmd.Context(), c, cluster, args)
	}, checks...)
}

// withClient checks the command line of a command that needs a daemon, and does not contact the daemon.
func (a *app) withClient(f func(cmd *cobra.Command, c *apiclient.Client, args []string) error,
	checks ...func(*cobra.Command) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := a.daemonOnly(cmd); err != nil {
			return err
		}
		if err := a.runsOnce(cmd); err != nil {
			return err
		}
		for _, check := range checks {
			if err := check(cmd); err != nil {
				return err
			}
		}
		c, err := a.client()
		if err != nil {
			return err
		}
		return f(cmd, c, args)
	}
}

// runsOnce checks the global flags of a command that cannot be repeated.
func (a *app) runsOnce(cmd *cobra.Command) error {
	if w := cmd.Flags().Lookup("watch"); w != nil && w.Changed {
		return usagef("%s takes no --watch: it runs once", cmd.CommandPath())
	}
	if a.timeout <= 0 {
		return usagef("--timeout is %v: it must be greater than zero", a.timeout)
	}
	return nil
}

func (a *app) daemonOnly(cmd *cobra.Command) error {
	if a.direct {
		return usagef("%s is for lockstepd: it does not work with --direct", cmd.CommandPath())
	}
	return nil
}

// clusterName returns the given name, or that of the only cluster.
func (a *app) clusterName(ctx context.Context, c *apiclient.Client, given string) (string, error) {
	if given != "" {
		return given, nil
	}
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	all, err := c.Clusters(ctx)
	switch {
	case err != nil:
		return "", err
	case len(all) == 0:
		return "", errNoCluster
	case len(all) > 1:
		return "", usagef("there are several clusters, name one with --cluster: %s", strings.Join(clusterNames(all), ", "))
	}
	return all[0].Cluster, nil
}

// send gives a command to the monitor. What was not carried out is written in
// JSON and YAML too, with the reasons.
func (a *app) send(ctx context.Context, c *apiclient.Client, cluster string, cmd monitor.Command) (monitor.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	reply, err := c.Command(ctx, cluster, cmd)
	return reply, a.printProblem(err)
}

func (a *app) printProblem(err error) error {
	if p, ok := errors.AsType[*apiclient.Problem](err); ok && a.output != formatTable {
		return a.print(answer{data: p.Problem, err: err})
	}
	return err
}

// tell sends a command that is carried out at once and writes the reply.
func (a *app) tell(ctx context.Context, c *apiclient.Client, cluster string, cmd monitor.Command) error {
	cmd.DryRun = a.dryRun
	reply, err := a.send(ctx, c, cluster, cmd)
	if p, ok := errors.AsType[*apiclient.Problem](err); ok && strings.Contains(p.Problem.Error, "no plan to show") {
		return refusef("this lockstepd is too old for a dry run of %s, and nothing was changed; upgrade it", cmd.Action)
	}
	if err != nil {
		return err
	}
	return a.print(answer{data: reply, text: func(p *page) {
		if reply.ID != "" {
			p.line("%s: %s", clean(reply.ID), clean(reply.Text))
			return
		}
		p.line("%s", clean(reply.Text))
	}})
}

func (a *app) plainCommand(action monitor.Action, short, long string) *cobra.Command {
	return a.withDryRun(&cobra.Command{
		Use: string(action), Short: short, Long: long, Args: argsBetween(0, 0),
		RunE: a.act(func(ctx context.Context, c *apiclient.Client, cluster string, _ []string) error {
			return a.tell(ctx, c, cluster, monitor.Command{Action: action})
		}),
	})
}

func (a *app) releaseCommand() *cobra.Command {
	d := defaultRelease
	cmd := &cobra.Command{
		Use: string(monitor.ActReleaseLocks), Short: "Release all locks, so that another monitor takes over", Args: argsBetween(0, 0),
		Long: "Make this monitor release its locks and take none for a while, so that another monitor\n" +
			"becomes the primary one. It works on any monitor.",
	}
	cmd.Flags().Var((*durationFlag)(&d), "for", "how long to take no locks")
	cmd.RunE = a.act(func(ctx context.Context, c *apiclient.Client, cluster string, _ []string) error {
		if a.dryRun {
			return a.previewRelease(ctx, c, cluster, d)
		}
		return a.tell(ctx, c, cluster, monitor.Command{Action: monitor.ActReleaseLocks, Value: d.String()})
	}, func(*cobra.Command) error {
		if d <= 0 {
			return usagef("--for is %v: it must be greater than zero", d)
		}
		return nil
	})
	return a.withDryRun(cmd)
}

// previewRelease sends no command, because an older daemon would release its locks despite dry_run.
func (a *app) previewRelease(ctx context.Context, c *apiclient.Client, cluster string, d time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	v, err := c.Cluster(ctx, cluster)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("monitor %s would release its locks for %v; nothing was changed", v.Monitor.Name, d)
	return a.print(answer{data: monitor.Reply{Text: text}, text: func(p *page) { writeLines(p, text) }})
}

// operationText is how an operation is told to a person.
type operationText struct {
	action           monitor.Action
	use, short, long string
	least            int // arguments
	// from is true where a server can be named whose data is copied; limit is how long
	// the end is waited for, the default when zero.
	from  bool
	limit time.Duration
	// below is true if the new source must be named.
	below bool
	// risk is what a person is asked about, "" for nothing.
	risk string
}

// operationFlags are the flags of an operation.
type operationFlags struct {
	dryRun, force, yes, wait bool
	limit                    time.Duration
	from, below              string
	// login is nil unless the operation takes one.
	login *loginFlags
}

func (a *app) operationCommand(t operationText) *cobra.Command {
	var f operationFlags
	cmd := &cobra.Command{Use: t.use, Short: t.short, Long: t.long, Args: argsBetween(t.least, 1), ValidArgsFunction: a.completeServers}
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "print the plan and change nothing")
	cmd.Flags().BoolVar(&f.force, "force", false, "skip the safety checks that allow it; this can lose data")
	yes := "do not ask for confirmation"
	if t.risk == "" {
		yes = "with --force, " + yes
	}
	cmd.Flags().BoolVarP(&f.yes, "yes", "y", false, yes)
	cmd.Flags().BoolVar(&f.wait, "wait", true, "wait for the end and print each step; --wait=false prints the id of the operation")
	cmd.Flags().DurationVar(&f.limit, "wait-timeout", cmp.Or(t.limit, defaultWaitTimeout), "how long to wait; the operation continues after that")
	serverFlag := func(value *string, name, usage string) {
		cmd.Flags().StringVar(value, name, "", usage)
		// Without completion the flag still works.
		_ = cmd.RegisterFlagCompletionFunc(name, func(cmd *cobra.Command, _ []string, s string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return a.completeServers(cmd, nil, s)
		})
	}
	if t.from {
		serverFlag(&f.from, "from", "the server whose data is copied; the monitor chooses one if it is not given")
		f.login = &loginFlags{}
		f.login.addAccount(cmd, "administrator's account on the servers (default: rebuild_user, then that of ~/.my.cnf, then ask)")
	}
	if t.below {
		serverFlag(&f.below, "below", "the server to replicate from")
	}
	cmd.RunE = a.act(func(ctx context.Context, c *apiclient.Client, cluster string, args []string) error {
		command := monitor.Command{Action: t.action, Server: firstArg(args), From: f.from, Below: f.below, Force: f.force, DryRun: f.dryRun}
		return a.operate(ctx, c, cluster, command, t, f)
	}, func(cmd *cobra.Command) error {
		switch {
		case t.below && f.below == "":
			return usagef("name the new source with --below")
		case f.limit <= 0:
			return usagef("--wait-timeout is %v: it must be greater than zero", f.limit)
		case t.question(f) != "":
			return a.canAsk(cmd)
		}
		return nil
	})
	return cmd
}

// question is what has to be answered before an operation, "" for nothing.
func (t operationText) question(f operationFlags) string {
	if f.yes || f.dryRun {
		return ""
	}
	if f.force {
		return strings.TrimSpace(t.risk + " --force overrides checks that prevent data loss.")
	}
	return t.risk
}

// operate plans or runs an operation.
func (a *app) operate(ctx context.Context, c *apiclient.Client, cluster string, command monitor.Command,
	t operationText, f operationFlags) error {
	if risk := t.question(f); risk != "" {
		// What is refused is refused before a person is asked.
		dry := command
		dry.DryRun = true
		reply, err := a.sendAs(ctx, c, cluster, &dry, f.login)
		if err != nil {
			return err
		}
		command.Login = dry.Login
		if err := a.confirm(ctx, summary(reply.Plan)+risk+"\nStart it?"); err != nil {
			return err
		}
	} else if t.action == monitor.ActSwitchover && !f.dryRun {
		if plan := a.planOf(ctx, c, cluster, command); plan != nil { // only a dry run lists the affected clients
			a.warnOf(plan)
			time.Sleep(transactionCache)
		}
	}
	reply, err := a.sendAs(ctx, c, cluster, &command, f.login)
	switch {
	case err != nil:
		return err
	case f.dryRun:
		return a.print(answer{data: reply.Plan, text: func(p *page) { writeLines(p, reply.Text) }})
	case !f.wait:
		return a.print(answer{data: reply, text: func(p *page) { p.line("%s", clean(reply.ID)) }})
	}
	return a.await(ctx, c, cluster, reply, f.limit)
}

// transactionCache is how long a server keeps the INNODB_TRX that a dry run has read. A switchover needs a fresh one.
const transactionCache = 100 * time.Millisecond

// planOf returns the plan of a dry run, or nil. It drops the error, which the command itself reports if it lasts.
func (a *app) planOf(ctx context.Context, c *apiclient.Client, cluster string, command monitor.Command) *operation.Plan {
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	command.DryRun = true
	reply, _ := c.Command(ctx, cluster, command)
	return reply.Plan
}

func (a *app) warnOf(plan *operation.Plan) {
	for _, note := range plan.Notes {
		a.warn("%s", note)
	}
}

// summary is a plan without its steps, "" for none.
func summary(p *operation.Plan) string {
	if p == nil {
		return ""
	}
	var b strings.Builder
	b.WriteString(movement(p.Kind, p.From, p.To) + "\n")
	if p.Reason != "" {
		fmt.Fprintf(&b, "  %s\n", clean(p.Reason))
	}
	for _, o := range p.Overrides {
		fmt.Fprintf(&b, "  overridden: %s\n", clean(o))
	}
	for _, note := range p.Notes {
		fmt.Fprintf(&b, "  %s\n", clean(note))
	}
	return b.String()
}

// writeLines writes text of several lines.
func writeLines(p *page, text string) {
	for line := range strings.Lines(text) {
		p.line("%s", clean(strings.TrimRight(line, "\n")))
	}
}
