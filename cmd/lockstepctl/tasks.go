package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/manpages"
)

// helpGroup is one task of the help. Its common commands get a line each, and the rare ones are only named.
type helpGroup struct {
	title        string
	common, rare []string
}

var helpGroups = []helpGroup{
	{"Set up", []string{"init", "prepare", "check"}, []string{"certificate", "grants", "secure"}},
	{"See the state", []string{"status", "explain", "list", "history", "wait"}, []string{"primary", "show", "timing", "topology"}},
	{"Control failover", []string{"switchover", "failover", "pause", "resume", "ack"}, []string{"cancel", "release-locks"}},
	{"Maintain servers", []string{"maintenance", "drain", "rolling", "server"}, []string{"promotion", "relocate"}},
	{"Repair", []string{"rejoin", "rebuild", "recover"}, []string{"flashback", "reset-replication"}},
}

// addCommands adds all commands to the root.
func addCommands(root *cobra.Command, a *app) {
	list := commandGroup("list", "List servers, clusters, monitors or ports", "")
	list.AddCommand(listServersCommand(a), listClustersCommand(a), listMonitorsCommand(a), listPortsCommand(a))
	show := commandGroup("show", "Show monitors or servers in detail", "")
	show.AddCommand(showMonitorCommand(a), showMonitorsCommand(a), showServerCommand(a), showServersCommand(a))
	root.AddCommand(initCommand(a), prepareCommand(a), checkCommand(a), grantsCommand(a), secureCommand(a), certificateCommand(a))
	root.AddCommand(statusCommand(a), explainCommand(a), list, show, topologyCommand(a), historyCommand(a), timingCommand(a))
	root.AddCommand(primaryCommand(a), waitCommand(a), versionCommand(), manpages.Command("1"), dumpScriptCommand(a))
	root.AddCommand(serverCommand(a), rollingCommand(a), recoverCommand(a), maintenanceCommand(a), drainCommand(a), promotionCommand(a))
	root.AddCommand(a.callCommands()...)
	root.AddCommand(hidden(callCommand(a)),
		hidden(serverStateCommand(a, "set", "Start maintenance or draining of a server", "on")),
		hidden(serverStateCommand(a, "clear", "End maintenance or draining of a server", "off")))

	standard := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		if cmd.HasParent() {
			return standard(cmd)
		}
		_, err := io.WriteString(cmd.OutOrStderr(), rootUsage(cmd))
		return err
	})
}

// commandGroup makes a command that only has subcommands.
func commandGroup(use, short, long string) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Long: long, Args: groupArgs, RunE: group}
}

// hidden keeps another spelling of a command out of the help.
func hidden(cmd *cobra.Command) *cobra.Command {
	cmd.Hidden = true
	return cmd
}

func rootUsage(root *cobra.Command) string {
	summaries := map[string]string{}
	for _, cmd := range root.Commands() {
		summaries[cmd.Name()] = cmd.Short
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Usage:\n  lockstepctl COMMAND [flags]\n\nExamples:\n%s\n", root.Example)
	for _, g := range helpGroups {
		fmt.Fprintf(&b, "\n%s:\n", g.title)
		for _, name := range g.common {
			fmt.Fprintf(&b, "  %-12s %s\n", name, summaries[name])
		}
		fmt.Fprintf(&b, "  (also: %s)\n", strings.Join(g.rare, ", "))
	}
	fmt.Fprintf(&b, "\nFlags:\n%s\n", root.LocalFlags().FlagUsages())
	b.WriteString("Use \"lockstepctl COMMAND --help\" for details, and \"lockstepctl completion --help\" to set up your shell.\n")
	return b.String()
}
