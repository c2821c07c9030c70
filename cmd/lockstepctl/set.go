package main

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

func maintenanceCommand(a *app) *cobra.Command {
	group := commandGroup("maintenance", "Put a server into maintenance, or take it out",
		"A server in maintenance votes, but is neither used nor changed. The setting applies to all\n"+
			"monitors and survives restarts.")
	var force, yes bool
	set := &cobra.Command{Use: "set SERVER", Short: "Put a server into maintenance", Args: argsBetween(1, 1), ValidArgsFunction: a.completeServers}
	var terms termsFlags
	terms.add(set)
	set.Flags().BoolVar(&force, "force", false, "do it even if the server is the primary; give a time limit to a maintenance that has none")
	set.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	set.RunE = a.act(func(ctx context.Context, c *apiclient.Client, cluster string, args []string) error {
		if force && !yes && !a.dryRun {
			risk := "A primary in maintenance is not replaced when it fails."
			if terms.limit > 0 {
				risk += " The maintenance ends after " + terms.limit.String() + ", even if somebody is still working on the server."
			}
			if err := a.confirm(ctx, risk+"\nPut "+clean(args[0])+" into maintenance?"); err != nil {
				return err
			}
		}
		return terms.tell(ctx, a, c, cluster, monitor.Command{Action: monitor.ActMaintenance, Server: args[0], Value: "on", Force: force})
	}, terms.check, func(cmd *cobra.Command) error {
		if force && !yes && !a.dryRun {
			return a.canAsk(cmd)
		}
		return nil
	})
	group.AddCommand(a.withDryRun(set))
	group.AddCommand(a.setCommand("clear SERVER", "Take a server out of maintenance", func(server string) monitor.Command {
		return monitor.Command{Action: monitor.ActMaintenance, Server: server, Value: "off"}
	}), a.setCommand("reset SERVER", "Use the setting of the configuration file again", func(server string) monitor.Command {
		return monitor.Command{Action: monitor.ActMaintenance, Server: server}
	}))
	return group
}

func drainCommand(a *app) *cobra.Command {
	group := commandGroup("drain", "Stop or resume sending new connections to a server",
		"A drained server gets no new connections, and the read ports close the others between transactions.\nThe setting applies to all monitors and survives restarts.")
	for _, c := range []struct{ use, short, value string }{
		{"set SERVER", "Stop sending new connections to a server", "on"},
		{"clear SERVER", "Send new connections to a server again", "off"},
		{"reset SERVER", "Use the setting of the configuration file again", ""},
	} {
		group.AddCommand(a.setCommand(c.use, c.short, func(server string) monitor.Command {
			return monitor.Command{Action: monitor.ActDrain, Server: server, Value: c.value}
		}))
	}
	return group
}

func promotionCommand(a *app) *cobra.Command {
	values := []string{string(topology.Prefer), string(topology.Neutral), string(topology.MustNot)}
	group := commandGroup("promotion", "Prefer or exclude a server for promotion",
		"Set whether a server is promoted by preference, like any other, or\n"+
			"never. The setting applies to all monitors and survives restarts.")
	set := &cobra.Command{
		Use: "set SERVER prefer|neutral|must_not", Short: "Set the promotion rule of a server",
		Args: func(cmd *cobra.Command, args []string) error {
			if err := argsBetween(2, 2)(cmd, args); err != nil {
				return err
			}
			if !slices.Contains(values, args[1]) {
				return usagef("promotion %q: it must be prefer, neutral or must_not", args[1])
			}
			return nil
		},
		ValidArgsFunction: func(cmd *cobra.Command, args []string, s string) ([]cobra.Completion, cobra.ShellCompDirective) {
			if len(args) == 1 {
				return values, cobra.ShellCompDirectiveNoFileComp
			}
			return a.completeServers(cmd, args, s)
		},
		RunE: a.act(func(ctx context.Context, c *apiclient.Client, cluster string, args []string) error {
			return a.tell(ctx, c, cluster, monitor.Command{Action: monitor.ActPromotion, Server: args[0], Value: args[1]})
		}),
	}
	reset := func(use string) *cobra.Command {
		return a.setCommand(use, "Use the setting of the configuration file again", func(server string) monitor.Command {
			return monitor.Command{Action: monitor.ActPromotion, Server: server}
		})
	}
	group.AddCommand(a.withDryRun(set), reset("reset SERVER"), hidden(reset("clear SERVER")))
	return group
}

// setCommand makes a command that sets something of one server.
func (a *app) setCommand(use, short string, of func(server string) monitor.Command) *cobra.Command {
	return a.withDryRun(&cobra.Command{
		Use: use, Short: short, Args: argsBetween(1, 1), ValidArgsFunction: a.completeServers,
		RunE: a.act(func(ctx context.Context, c *apiclient.Client, cluster string, args []string) error {
			return a.tell(ctx, c, cluster, of(args[0]))
		}),
	})
}
