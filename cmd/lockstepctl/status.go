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
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// health is how well a cluster is, with the exit codes of monitoring plugins. As an error it
// only sets the exit code: its text has been written.
type health int

const (
	wellHealth health = iota
	warnHealth
	criticalHealth
	unknownHealth
)

func (h health) String() string { return [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[h] }

func (h health) Error() string { return h.String() }

// statusLine is the JSON form of a line of status.
type statusLine struct {
	Cluster string            `json:"cluster"`
	Status  string            `json:"status"`
	Text    string            `json:"text"`
	Primary *monitor.Endpoint `json:"primary"`
	Faults  int               `json:"faults"`
	health  health
}

func statusCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use: "status", Short: "Print a one-line health summary, for Nagios, Icinga and cron",
		Long: "Print a one-line health summary of each cluster.\n\n" +
			"Exit codes follow monitoring plugins: 0 OK, 1 WARNING (a fault, an unhealthy server, or\n" +
			"auto_failover is on and not ready), 2 CRITICAL (no primary, or it accepts no writes),\n" +
			"3 UNKNOWN (lockstepd does not answer).",
		Example: "  lockstepctl status",
		Args:    a.clusterArgument,
		RunE: a.runE(func(ctx context.Context, _ []string) (answer, error) {
			a.awaitVerdict()
			views, err := a.views(ctx)
			if err != nil {
				text := withoutDaemon(err).Error()
				return answer{data: []statusLine{{Status: unknownHealth.String(), Text: text}}, err: unknownHealth,
					text: func(p *page) { p.line("%v: %s", unknownHealth, nagiosText(text)) }}, nil
			}
			lines, worst := make([]statusLine, len(views)), wellHealth
			for i, v := range views {
				lines[i] = statusOf(a.addressed(v, a.cluster != "" || len(views) > 1))
				worst = max(worst, lines[i].health)
			}
			ans := answer{data: lines, text: func(p *page) {
				for _, l := range lines {
					p.line("%s %s: %s", p.paint([...]string{green, yellow, red, red}[l.health], l.Status), nagiosText(l.Cluster), nagiosText(l.Text))
				}
			}}
			if worst != wellHealth {
				ans.err = worst
			}
			return ans, nil
		}),
	}
}

// views are those of the cluster of --cluster, or of all.
func (a *app) views(ctx context.Context) ([]monitor.View, error) {
	src, err := a.source()
	if err != nil {
		return nil, err
	}
	if a.cluster != "" {
		v, err := src.Cluster(ctx, a.cluster)
		return []monitor.View{v}, err
	}
	all, err := src.Clusters(ctx)
	if err == nil && len(all) == 0 {
		err = errNoCluster
	}
	return all, err
}

func statusOf(v monitor.View) statusLine {
	if v.Standby != nil {
		return standbyStatus(v)
	}
	l := statusLine{Cluster: v.Cluster, Primary: v.Primary, Faults: len(v.Faults)}
	up := fmt.Sprintf("%d of %d servers run", countUp(v.Servers), len(v.Servers))
	slowed := ""
	if b := v.Backlog; b.Throttling {
		slowed = fmt.Sprintf("; writes are slowed to %.0f per second: the replicas need %s to catch up (max_catch_up is %s)",
			b.AllowedPerSecond, about(b.CatchUpMS), ms(b.LimitMS))
	}
	switch level := cmp.Or(v.Health, monitor.HealthOf(v)); {
	case v.Primary == nil:
		l.health, l.Text = criticalHealth, "no primary, "+up+". "+firstDiagnosis(v)
	case level == monitor.HealthCritical:
		l.health, l.Text = criticalHealth, "writes are blocked on the primary "+v.Primary.Name+", "+up+". "+firstDiagnosis(v)
	case level == monitor.HealthOK:
		l.Text = fmt.Sprintf("the primary is %s, %s%s%s", v.Primary.Name, up, failoverSummary(v.Readiness), powerSummary(v.Readiness)+siteSummary(v.Readiness)) + slowed
	default:
		l.health, l.Text = warnHealth, "the primary is "+v.Primary.Name+", "+up+slowed+". "+firstDiagnosis(v)
	}
	if v.Operations.Paused != "" && !strings.Contains(l.Text, "paused") {
		l.Text = strings.Replace(l.Text, up, up+", automatic operations are paused", 1)
	}
	if l.health == wellHealth && v.Report != nil && !v.Report.Known {
		l.Text += "; no report from the primary monitor"
	}
	l.Status = l.health.String()
	return l
}

// firstDiagnosis ends a status line that is not OK.
func firstDiagnosis(v monitor.View) string {
	switch all := diagnoses(v); len(all) {
	case 0:
		return cmp.Or(append(olderDaemonBlockers(v), "See lockstepctl explain")...)
	case 1:
		return brief(all[0])
	default:
		return fmt.Sprintf("%s (and %d more: see explain)", brief(all[0]), len(all)-1)
	}
}

// maxBrief bounds the prose of a diagnosis in a status line, in bytes.
const maxBrief = 220

// brief leaves out whole parts of a long diagnosis, because half a remedy could do harm.
func brief(d monitor.Diagnosis) string {
	const seeExplain, ellipsis = "See lockstepctl explain", "..."
	for _, short := range []monitor.Diagnosis{
		d,
		{Happened: d.Happened, Action: d.Action, Command: d.Command},
		{Happened: d.Happened, Means: d.Means, Action: seeExplain},
		{Happened: d.Happened, Action: seeExplain},
	} {
		if len(short.Happened+short.Means+short.Action) <= maxBrief {
			return short.String()
		}
	}
	start := d.Happened[:maxBrief-len(seeExplain+ellipsis)]
	if space := strings.LastIndexByte(start, ' '); space > 0 {
		start = start[:space]
	}
	return strings.ToValidUTF8(start, "") + ellipsis + " " + seeExplain
}

// troubles are the faults of a cluster and what is not well with its servers.
func troubles(v monitor.View) []string {
	var out []string
	for _, f := range v.Faults {
		out = append(out, f.Text)
	}
	for _, s := range v.Servers {
		named := slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool { return f.Server == s.Name })
		if text := explainServer(s); text != "" && !named {
			out = append(out, strings.TrimSuffix(text, "."))
		}
	}
	return out
}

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
		a.waitFor("primary [SERVER]", "Wait until there is a primary, or until SERVER is the primary", 0, func(v monitor.View, server string) string {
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
			for _, f := range v.Faults {
				if f.Server == server {
					return f.Text
				}
			}
			if !slices.Contains(v.Servers[i].State, topology.LabelReplica) {
				return or(explainServer(v.Servers[i]), server+" is not a replica: "+strings.Join(v.Servers[i].State, ", "))
			}
			return ""
		}),
		a.waitFor("drained SERVER", "Wait until no daemon's port has a connection to a drained SERVER", 1, a.notDrained),
		a.waitFor("healthy", "Wait until there is a primary, all servers are healthy, and no operation is in progress", 0, func(v monitor.View, _ string) string {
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
		a.waitFor("secondary-monitor", "Wait until the monitor is a secondary, and another holds the locks", 0, lacksRole(election.Secondary)),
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
			return "no monitor holds the majority of the locks"
		}
		return ""
	}
}

// settling says why a monitor that has just won the majority still refuses operations.
func settling(v monitor.View) string {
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
			if err == nil && len(args) > 0 && !slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool { return s.Name == args[0] }) {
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
