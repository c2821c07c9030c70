package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	monitorreport "github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

const defaultPatience = 5 * time.Minute

// waitCommand makes the command that returns when something has come true, for scripts.
func waitCommand(a *app) *cobra.Command {
	wait := &cobra.Command{
		Use: "wait", Short: "Wait until a cluster meets a condition", Args: groupArgs, RunE: group,
		Long: "Wait until a cluster meets a condition, for scripts. On timeout, print what is missing\nand exit with 1. " +
			"It also waits for a daemon that is not listening yet.",
		Example: "  lockstepctl wait ready",
	}
	wait.AddCommand(
		a.waitFor("primary [SERVER]", "Wait until there is a primary, or until SERVER is the primary", 0,
			func(v monitor.View, server string) string {
				switch {
				case v.Primary == nil:
					return "there is no primary: " + v.Reason
				case server != "" && v.Primary.Name != server:
					return "the primary is " + v.Primary.Name
				}
				return ""
			}),
		a.waitFor("replica SERVER", "Wait until SERVER replicates and has no fault", 1, func(v monitor.View, server string) string {
			i := slices.IndexFunc(v.Servers, func(s monitor.ServerView) bool { return s.Name == server })
			for _, f := range withoutNotices(v).Faults {
				if f.Server == server {
					return f.Text
				}
			}
			if !slices.Contains(v.Servers[i].State, topology.LabelReplica) {
				return or(explainServer(v.Servers[i]), server+" is not a replica: "+strings.Join(v.Servers[i].State, ", "))
			}
			return ""
		}),
		a.waitFor("drained SERVER", "Wait until the daemons' ports have left a drained SERVER, and Go programs begin no reads there", 1,
			untilDrained()),
		a.waitFor("healthy", "Wait until there is a primary, all servers are healthy, and no operation is in progress", 0,
			func(v monitor.View, _ string) string {
				v = withoutNotices(v)
				if v.Standby != nil && v.Health == monitor.HealthOK {
					return ""
				}
				if v.Standby != nil {
					return firstDiagnosis(v)
				}
				if v.Primary == nil {
					return "there is no primary: " + v.Reason
				}
				if v.Operations.Running != nil {
					return operationName(v.Operations.Running) + " is in progress"
				}
				return cmp.Or(strings.Join(append(troubles(v), unhealthyBlockers(v)...), "; "), settling(v))
			}),
		a.waitFor("ready", "Wait until an automatic failover would succeed", 0, func(v monitor.View, _ string) string {
			return cmp.Or(notReady(v, ""), settling(v))
		}),
		a.waitFor("primary-monitor", "Wait until the monitor is the primary monitor and has settled", 0, lacksRole(election.Primary)),
		a.waitFor("secondary-monitor", "Wait until the monitor is a secondary, and another holds the locks", 0,
			lacksRole(election.Secondary)),
	)
	return wait
}

// lacksRole is the condition of a wait for the monitor's role.
func lacksRole(want election.Role) func(monitor.View, string) string {
	return func(v monitor.View, _ string) string {
		switch {
		case v.Monitor.Role != want:
			return fmt.Sprintf("the role of monitor %s is %s: %s", v.Monitor.Name, v.Monitor.Role, v.Monitor.Reason)
		case want == election.Secondary && v.Holder == monitor.HolderNone: // every monitor starts as a secondary
			return "it sees no other monitor with the majority of the locks"
		}
		return ""
	}
}

// settling says why a monitor that has just won the majority still refuses operations.
func settling(v monitor.View) string {
	if v.Report != nil && v.Report.Recent {
		return "the primary monitor is new to this monitor, and may not accept operations yet"
	}
	if v.Monitor.Role != election.Settling {
		return ""
	}
	return "the monitor has just won the majority and accepts operations in " + about(v.Monitor.SettlesInMS)
}

// waitFor makes a command that looks again and again; missing says what is not yet true.
func (a *app) waitFor(use, short string, least int, missing func(v monitor.View, server string) string) *cobra.Command {
	var limit time.Duration
	most := 1
	if !strings.Contains(use, " ") {
		most = 0
	}
	cmd := &cobra.Command{Use: use, Short: short, Args: argsBetween(least, most), ValidArgsFunction: a.completeServers}
	cmd.Example = "  lockstepctl wait " + strings.NewReplacer("[SERVER]", "db2", "SERVER", "db2").Replace(use) + " --wait-timeout 1m"
	cmd.Flags().DurationVar(&limit, "wait-timeout", defaultPatience, "how long to wait")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		ctx, cluster := cmd.Context(), a.cluster
		bounded, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		why := "lockstepd has not answered"
		for {
			var v monitor.View
			var err error
			if cluster, err = a.clusterName(bounded, c, cluster); err == nil {
				look, end := context.WithTimeout(bounded, a.timeout)
				v, err = c.Cluster(look, cluster)
				end()
			} else if !errors.Is(err, apiclient.ErrUnreached) && !errors.Is(err, apiclient.ErrLost) && bounded.Err() == nil {
				return err // the daemon has answered
			}
			if errors.Is(err, apiclient.ErrOtherCluster) {
				return err
			}
			if err == nil && len(args) > 0 &&
				!slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool { return s.Name == args[0] }) {
				return fmt.Errorf("there is no server %q", args[0])
			}
			if err == nil {
				if why = missing(v, firstArg(args)); why == "" {
					return nil
				}
			} else if bounded.Err() == nil {
				why = err.Error()
			}
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-bounded.Done():
				return fmt.Errorf("not within %v: %s", limit, why)
			case <-time.After(pollPause):
			}
		}
	}, func(*cobra.Command) error {
		if limit <= 0 {
			return usagef("--wait-timeout is %v: it must be greater than zero", limit)
		}
		return nil
	})
	return cmd
}

// withoutNotices keeps advance warnings from holding up scripts. A notice that stands in the way of a failover is also a blocker.
func withoutNotices(v monitor.View) monitor.View {
	others := slices.DeleteFunc(slices.Clone(v.Faults), func(f monitor.FaultView) bool {
		return monitorreport.Is(f.Code, monitorreport.Notice)
	})
	if len(others) < len(v.Faults) {
		v.Faults = others
		v.Health = monitor.HealthOf(v)
	}
	return v
}
