package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/serverlist"
	"github.com/lockstep-ha/lockstep/internal/base/members"
)

func serverCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use: "server", Short: "Add or remove a server, for all monitors", Args: groupArgs, RunE: group,
		Long: "Change the list of servers for all monitors, with no file edited. The list is stored on the\n" +
			"servers, so these commands log in with the configuration file. See docs/operate/topology.md#adding-and-removing-servers.",
	}
	cmd.AddCommand(a.withDryRun(serverAddCommand(a)), a.withDryRun(serverRemoveCommand(a)), serverListCommand(a))
	return cmd
}

// serverList reads the current list of the cluster of --config.
func (a *app) serverList(ctx context.Context, cluster string) (*serverlist.Client, error) {
	file, err := a.configuredCluster(cluster)
	if err != nil {
		return nil, err
	}
	c, err := serverlist.New(file)
	if err != nil {
		return nil, err
	}
	return c, c.Read(ctx)
}

// currentCluster is configuredCluster with the stored servers, which the operator has to confirm. Before prepare has
// created the monitor's account no list can be read, and there is none.
func (a *app) currentCluster(cmd *cobra.Command, cluster string, yes bool) (config.Cluster, error) {
	file, err := a.configuredCluster(cluster)
	if err != nil {
		return file, err
	}
	c, err := serverlist.New(file)
	if err != nil {
		return file, err
	}
	c.Confirm = a.confirmStrangers(cmd, yes)
	if err := c.Read(cmd.Context()); err != nil && !errors.Is(err, serverlist.ErrUnreadable) {
		return file, err
	}
	a.warnOfObjections(c)
	return c.Cluster(), nil
}

// confirmStrangers returns the question before a login at addresses that the configuration lacks.
func (a *app) confirmStrangers(cmd *cobra.Command, yes bool) func([]members.Member) error {
	return func(strangers []members.Member) error {
		if yes {
			return nil
		}
		fmt.Fprintf(a.stderr, "The stored server list has servers that %s lacks:\n", clean(a.config))
		for _, m := range strangers {
			fmt.Fprintln(a.stderr, "  "+serverlist.Describe(m))
		}
		if err := a.canAsk(cmd); err != nil {
			return err
		}
		return a.confirm(cmd.Context(), "Log in there? Those addresses will receive the passwords.")
	}
}

func (a *app) warnOfObjections(c *serverlist.Client) {
	for _, o := range c.Objections {
		a.warn("%v", o)
	}
}

func serverListCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "Print the current server list as TOML", Args: argsBetween(0, 0),
		Long: "Print the servers that the monitors use, as tables for the configuration file. A server's own\n" +
			"account, TLS, maintenance and drain keys are not part of the list: keep those that you have.",
		Example: "  lockstepctl server list --config lockstep.toml",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.runsOnce(cmd); err != nil {
				return err
			}
			c, err := a.serverList(cmd.Context(), a.cluster)
			if err != nil {
				return err
			}
			if len(c.Objections) > 0 && c.List.Version == 0 {
				return refusef("%v", c.Objections[0]) // the file's servers must not pass for the current ones
			}
			a.warnOfObjections(c)
			l := c.Members()
			return a.print(answer{data: l, text: func(p *page) { showList(p, c.Cluster().Name, l) }})
		},
	}
}

func showList(p *page, cluster string, l members.List) {
	if l.Version == 0 {
		p.line("# No list is stored. These are the servers of the file.")
	} else {
		p.line("# Version %d of the stored server list.", l.Version)
	}
	if strings.Contains(cluster, ".") {
		cluster = strconv.Quote(cluster)
	}
	for _, m := range l.Servers {
		p.line("")
		p.line("[[cluster.%s.server]]", cluster)
		if m.State != "" {
			p.line("# %s", clean(string(m.State)))
		}
		if m.Promotion == config.PromotionNeutral || m.Witness {
			m.Promotion = ""
		}
		for _, key := range [][2]string{
			{"name", m.Name}, {"address", m.Address}, {"private_address", m.PrivateAddress}, {"promotion", m.Promotion}, {"site", m.Site},
		} {
			if key[1] != "" {
				p.line("%s = %s", key[0], strconv.Quote(strings.ReplaceAll(clean(key[1]), "$", "$$")))
			}
		}
		if m.Witness {
			p.line("witness = true")
		}
		if m.Votes == 0 {
			p.line("votes = 0")
		}
	}
}

func serverRemoveCommand(a *app) *cobra.Command {
	var f changeFlags
	cmd := &cobra.Command{
		Use: "remove NAME", Short: "Remove a server from the cluster", Args: argsBetween(1, 1), ValidArgsFunction: a.completeServers,
		Long: "Take the vote of a replica away, drain it, end its replication and remove it from all monitors.\n" +
			"Its data stays. It is refused for the primary, for the last semi-sync replica, and if the\n" +
			"majority would be lost. It is safe to interrupt and repeat.",
		Example: "  lockstepctl server remove db3 --config lockstep.toml",
	}
	f.add(cmd, defaultWaitTimeout)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		list, options, err := f.open(a, cmd, args[0])
		if err != nil {
			return err
		}
		return a.printChange(list.Remove(cmd.Context(), args[0], options))
	}
	return cmd
}
