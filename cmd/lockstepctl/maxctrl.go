package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/monitor"
)

// moduleCommand is maxctrl's "call command mariadbmon". Its commands are those of call with the cluster
// as the first argument, so they share flags, questions and exit codes.
func moduleCommand(a *app) *cobra.Command {
	module := &cobra.Command{
		Use: "mariadbmon", Short: "Run an operation; MONITOR is the name of the cluster", Args: groupArgs, RunE: group,
	}
	known := []monitor.Action{monitor.ActSwitchover, monitor.ActFailover, monitor.ActRejoin, monitor.ActResetReplication, monitor.ActReleaseLocks}
	for _, async := range []bool{false, true} {
		for _, cmd := range a.callCommands() {
			if !slices.Contains(known, monitor.Action(cmd.Name())) {
				continue
			}
			if cmd.Name() == string(monitor.ActSwitchover) {
				a.acceptCurrentPrimary(cmd)
			}
			if async {
				makeAsync(cmd)
			}
			module.AddCommand(a.clusterFirst(cmd))
		}
	}
	module.AddCommand(a.clusterFirst(a.lastResultCommand()))
	command := &cobra.Command{Use: "command", Short: "Run an operation in maxctrl's syntax", Args: groupArgs, RunE: group}
	command.AddCommand(module)
	return command
}

func makeAsync(cmd *cobra.Command) {
	cmd.Use, cmd.Short = "async-"+cmd.Use, "Start "+cmd.Name()+" without waiting for its end"
	if wait := cmd.Flags().Lookup("wait"); wait != nil {
		wait.DefValue = "false"
		_ = wait.Value.Set(wait.DefValue) // a valid boolean
	}
}

// clusterFirst makes a command take --cluster as its first argument.
func (a *app) clusterFirst(cmd *cobra.Command) *cobra.Command {
	name, rest, _ := strings.Cut(cmd.Use, " ")
	cmd.Use = strings.TrimSpace(name + " MONITOR " + rest)
	cmd.Example = "  lockstepctl call command mariadbmon " + name + " main"
	if rest != "" {
		cmd.Example += " db2"
	}
	cmd.ValidArgsFunction = a.completeClusters
	check, run := cmd.Args, cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 || args[0] == "" || check(cmd, args[1:]) != nil {
			return usagef("usage: %s, where MONITOR is the name of the cluster", cmd.UseLine())
		}
		if a.cluster != "" && a.cluster != args[0] {
			return usagef("MONITOR is %q but --cluster is %q; omit --cluster", args[0], a.cluster)
		}
		return nil
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		a.cluster = args[0]
		return run(cmd, args[1:])
	}
	return cmd
}

// acceptCurrentPrimary adds the last argument of maxctrl's switchover, which guards against a stale script.
func (a *app) acceptCurrentPrimary(cmd *cobra.Command) {
	cmd.Use, cmd.Args = "switchover [SERVER [CURRENT_PRIMARY]]", argsBetween(0, 2)
	run := cmd.RunE
	verify := a.act(func(ctx context.Context, c *apiclient.Client, cluster string, args []string) error {
		ctx, cancel := context.WithTimeout(ctx, a.timeout)
		defer cancel()
		v, err := c.Cluster(ctx, cluster)
		if err == nil && (v.Primary == nil || v.Primary.Name != args[1]) {
			return refusef("%s is not the primary of %s, so nothing was done; see lockstepctl list servers", args[1], cluster)
		}
		return err
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) < 2 {
			return run(cmd, args)
		}
		if err := verify(cmd, args); err != nil {
			return err
		}
		return run(cmd, args[:1])
	}
}

func (a *app) lastResultCommand() *cobra.Command {
	return &cobra.Command{
		Use: "fetch-cmd-result", Short: "Show the last operation that an operator started", Args: argsBetween(0, 0),
		RunE: a.act(func(ctx context.Context, c *apiclient.Client, cluster string, _ []string) error {
			ctx, cancel := context.WithTimeout(ctx, a.timeout)
			defer cancel()
			list, err := a.operations(ctx, c, cluster)
			if err != nil {
				return err
			}
			for _, rec := range list {
				if !rec.Automatic {
					return a.print(answer{data: rec, text: func(p *page) { showOperation(p, rec) }})
				}
			}
			return fmt.Errorf("the history of %s has no manual operation", cluster)
		}),
	}
}

// serverStateCommand is maxctrl's "set server" or "clear server".
func serverStateCommand(a *app, verb, short, value string) *cobra.Command {
	states := map[string]monitor.Action{"maintenance": monitor.ActMaintenance, "maint": monitor.ActMaintenance, "drain": monitor.ActDrain}
	server := &cobra.Command{
		Use: "server SERVER maintenance|drain", Short: short, ValidArgsFunction: a.completeServers,
		Example: "  lockstepctl " + verb + " server db2 maintenance",
		Args: cobra.MatchAll(argsBetween(2, 2), func(_ *cobra.Command, args []string) error {
			if states[strings.ToLower(args[1])] == "" {
				return usagef("cannot %s %q: use maintenance or drain; the monitor determines the other states", verb, args[1])
			}
			return nil
		}),
		RunE: a.act(func(ctx context.Context, c *apiclient.Client, cluster string, args []string) error {
			return a.tell(ctx, c, cluster, monitor.Command{Action: states[strings.ToLower(args[1])], Server: args[0], Value: value})
		}),
	}
	parent := commandGroup(verb, short+", in maxctrl's syntax", "")
	parent.AddCommand(a.withDryRun(server))
	return parent
}
