package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func (a *app) rejoinCommand() *cobra.Command {
	return a.operationCommand(operationText{
		action: monitor.ActRejoin, use: "rejoin SERVER", short: "Make a server replicate from the primary", least: 1,
		long: "Make SERVER read-only and have it replicate from the primary. This is refused if\n" +
			"SERVER has transactions that the primary lacks.",
	})
}

func (a *app) resetReplicationCommand() *cobra.Command {
	return a.operationCommand(operationText{
		action: monitor.ActResetReplication, use: "reset-replication [SERVER]",
		short: "Delete all binary logs and set up replication again",
		long: "Delete the binary logs and GTID positions of all servers, and make the others\n" +
			"replicate from SERVER, or by default from the primary. Data is not compared.",
		risk: "The binary logs and positions of all servers are deleted. Data is not compared, so any differences remain.",
	})
}

func (a *app) rebuildCommand() *cobra.Command {
	return a.operationCommand(operationText{
		action: monitor.ActRebuild, use: "rebuild SERVER", short: "Replace a server's data with a copy", least: 1,
		from: true, limit: rebuildWaitTimeout,
		long: "Replace the data of SERVER with a copy of another server, and make it replicate from the\n" +
			"primary. Use it if a server cannot rejoin. Without --from a replica is copied, or\n" +
			"the primary if there is none.\n\n" +
			"Unless rebuild_user or rebuild_command is set, the copy needs an administrator's login, which\n" +
			"lockstepd uses for this rebuild only. See docs/operate/topology.md#rebuild-a-server.",
		risk: "All data on the server is deleted.",
	})
}

func (a *app) flashbackCommand() *cobra.Command {
	return a.operationCommand(operationText{
		action: monitor.ActFlashback, use: "flashback SERVER", short: "Undo what only a former primary has, and rejoin it", least: 1,
		limit: rebuildWaitTimeout,
		long: "Disconnect the clients of SERVER, save the transactions that the primary lacks to salvage_dir,\n" +
			"undo them, and make SERVER replicate. It is refused if they cannot be undone exactly.\n" +
			"See docs/operate/healing.md.",
		risk: "The transactions that only the server has are undone, and its binary logs are deleted.",
	})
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
	// vacates is true if a server can be named that is about to stop.
	vacates bool
	// risk is what a person is asked about, "" for nothing.
	risk string
	// around, if set, decides whether the daemon gets the command.
	around func(cmd *cobra.Command, server string, f operationFlags, byDaemon func() error) error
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
	cmd.Flags().DurationVar(&f.limit, "wait-timeout", cmp.Or(t.limit, defaultWaitTimeout),
		"how long to wait; the operation continues after that")
	serverFlag := func(value *string, name, usage string) {
		cmd.Flags().StringVar(value, name, "", usage)
		complete := func(cmd *cobra.Command, _ []string, s string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return a.completeServers(cmd, nil, s)
		}
		_ = cmd.RegisterFlagCompletionFunc(name, complete) // without completion the flag still works
	}
	if t.from {
		serverFlag(&f.from, "from", "the server whose data is copied; the monitor chooses one if it is not given")
		f.login = &loginFlags{}
		f.login.addAccount(cmd, "administrator's account on the servers (default: rebuild_user, then that of ~/.my.cnf, then ask)")
	}
	if t.below {
		serverFlag(&f.below, "below", "the server to replicate from")
	}
	if t.vacates {
		serverFlag(&f.from, "from", "the server that is about to stop; nothing is changed unless it is the primary")
	}
	byDaemon := a.withClient(func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		command := monitor.Command{Action: t.action, Server: firstArg(args), From: f.from, Below: f.below, Force: f.force, DryRun: f.dryRun}
		if t.vacates && f.from != "" {
			return a.switchFrom(cmd.Context(), c, command, f)
		}
		cluster, err := a.clusterName(cmd.Context(), c, a.cluster)
		if err != nil {
			return err
		}
		return a.operate(cmd.Context(), c, cluster, command, t, f)
	}, func(cmd *cobra.Command) error {
		switch vacates := t.vacates && cmd.Flags().Changed("from"); {
		case vacates && f.from == "": // an unset variable in a stop hook must not move another host's primary
			return usagef("--from is empty: name the server that is about to stop")
		case vacates && f.force:
			return usagef("--from takes no --force: it ends a backup by itself, and never risks data")
		case t.below && f.below == "":
			return usagef("name the new source with --below")
		case f.limit <= 0:
			return usagef("--wait-timeout is %v: it must be greater than zero", f.limit)
		case t.question(f) != "":
			return a.canAsk(cmd)
		}
		return nil
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if t.around == nil {
			return byDaemon(cmd, args)
		}
		return t.around(cmd, firstArg(args), f, func() error { return byDaemon(cmd, args) })
	}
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
		if risk += "\n"; statesLoss(reply.Plan) { // the answer holds only for the loss that is shown
			risk, command.Value = "", evidence.AcceptsNote+reply.Plan.Notes[0]
		}
		if err := a.confirm(ctx, summary(reply.Plan)+risk+"Start it?"); err != nil {
			return err
		}
	} else if t.action == monitor.ActSwitchover && !f.dryRun {
		a.warnBeforeSwitchover(ctx, c, cluster, command)
	}
	reply, err := a.sendAs(ctx, c, cluster, &command, f.login)
	if err != nil {
		return err
	}
	if f.yes && !f.dryRun && statesLoss(reply.Plan) {
		a.warnOf(reply.Plan)
	}
	return a.showOperation(ctx, c, cluster, reply, f)
}

// showOperation prints the plan of a dry run, or follows an operation that has started.
func (a *app) showOperation(ctx context.Context, c *apiclient.Client, cluster string, reply monitor.Reply, f operationFlags) error {
	switch {
	case f.dryRun:
		return a.print(answer{data: reply.Plan, text: func(p *page) { writeLines(p, reply.Text) }})
	case !f.wait:
		return a.print(answer{data: reply, text: func(p *page) { p.line("%s", clean(reply.ID)) }})
	}
	return a.await(ctx, c, cluster, reply, f.limit)
}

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
