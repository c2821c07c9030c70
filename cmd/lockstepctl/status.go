package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	problems "github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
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
			"Exit codes follow monitoring plugins: 0 OK, 1 WARNING (a fault, an unhealthy server, a\n" +
			"switchover, or auto_failover is on and not ready), 2 CRITICAL (no primary, or it accepts\n" +
			"no writes), 3 UNKNOWN (lockstepd does not answer).",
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
	level := v.Health
	up := serversRunning(v.Servers) + stateSummary(v, level)
	slowed := throttlingSummary(v.Backlog)
	switch {
	case v.Primary == nil && level == monitor.HealthWarning:
		l.health, l.Text = warnHealth, "the primary is changing, "+up+". "+firstDiagnosis(v)
	case v.Primary == nil:
		l.health, l.Text = criticalHealth, "no primary, "+up+". "+firstDiagnosis(v)
	case v.Outage != nil && v.Outage.Unconfirmed:
		l.health, l.Text = criticalHealth, "clients wait for the primary "+v.Primary.Name+", "+up+". "+firstDiagnosis(v)
	case level == monitor.HealthCritical:
		l.health, l.Text = criticalHealth, "writes are blocked on the primary "+v.Primary.Name+", "+up+". "+firstDiagnosis(v)
	case level == monitor.HealthOK:
		l.Text = fmt.Sprintf("the primary is %s, %s%s%s", v.Primary.Name, up, failoverSummary(v.Readiness), powerSummary(v.Readiness)+siteSummary(v.Readiness)) + slowed
	default:
		l.health, l.Text = warnHealth, "the primary is "+v.Primary.Name+", "+up+slowed+". "+firstDiagnosis(v)
	}
	if l.health == wellHealth && v.Report != nil && !v.Report.Known {
		l.Text += "; no report from the primary monitor"
	}
	l.Status = l.health.String()
	return l
}

// stateSummary gives the readiness, a pause and a recent failover, unless the first cause is that pause or that failover.
func stateSummary(v monitor.View, level monitor.Health) (text string) {
	var shown problems.Diagnosis
	if all := foldDiagnoses(v); level == monitor.HealthWarning && len(all) > 0 {
		shown = all[0].First
	}
	serves := shown.Code != "" && v.Primary != nil
	if serves {
		text += serviceSummary(v)
	}
	if v.Operations.Paused != "" && (shown.Code != readiness.CodePaused || shown.Server != "") {
		text += ", automatic operations are paused"
	}
	if serves && v.Operations.Blocked != "" && shown.Code != readiness.CodeCooldown {
		text += ", there was a failover recently"
	}
	return text
}

// serviceSummary says whether writes work, and whether a failover would, in a cluster without an outage.
func serviceSummary(v monitor.View) string {
	return ", " + v.Service().Writes + map[readiness.State]string{
		readiness.Ready:    ", a failover would work",
		readiness.NotReady: ", not ready for a failover",
		readiness.Unknown:  ", readiness unknown",
	}[v.Readiness.State]
}

const seeExplain = "See lockstepctl explain"

// firstDiagnosis ends a status line that is not OK.
func firstDiagnosis(v monitor.View) string {
	all := foldDiagnoses(v)
	if len(all) == 0 {
		return seeExplain
	}
	first := all[0].First
	d := monitor.Diagnosis{Happened: first.Happened, Means: first.Means, Action: first.Action, Command: first.Command}
	if v.Health != monitor.HealthCritical {
		d.Means = "" // the line has stated the consequence. In an outage, Means also says why no failover starts
	}
	more := -1
	for _, p := range all {
		more += len(p.Happened)
	}
	switch text := brief(d); {
	case more == 0:
		return text
	case strings.HasSuffix(text, seeExplain):
		return fmt.Sprintf("%s (and %d more)", text, more)
	default:
		return fmt.Sprintf("%s (and %d more: see explain)", text, more)
	}
}

// maxBrief bounds the prose of a diagnosis in a status line, in bytes.
const maxBrief = 275

// referToExplain replaces a remedy. It does not give the command of a forced failover, which needs its conditions.
func referToExplain(d monitor.Diagnosis) string {
	if strings.Contains(d.Action, "lockstepctl failover --force") {
		return seeExplain + ", also about a forced failover"
	}
	return seeExplain
}

func brief(d monitor.Diagnosis) string { return shorten(d).String() }

// shorten leaves out whole parts of a long diagnosis, because half a remedy could do harm.
func shorten(d monitor.Diagnosis) monitor.Diagnosis {
	const ellipsis = "..."
	referral := referToExplain(d)
	_, why, _ := strings.Cut(d.Means, "). ") // what follows the time at which an outage began
	for _, short := range []monitor.Diagnosis{
		d,
		{Happened: d.Happened, Means: why, Action: d.Action, Command: d.Command},
		{Happened: d.Happened, Action: d.Action, Command: d.Command},
		{Happened: d.Happened, Means: d.Means, Action: referral},
		{Happened: d.Happened, Action: referral},
	} {
		if len(short.Happened+short.Means+short.Action) <= maxBrief {
			return short
		}
	}
	start := d.Happened[:maxBrief-len(referral+ellipsis)]
	if space := strings.LastIndexByte(start, ' '); space > 0 {
		start = start[:space]
	}
	return monitor.Diagnosis{Happened: strings.ToValidUTF8(start, "") + ellipsis, Action: referral}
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

// throttlingSummary does not give the allowed rate as a fact while the clients write far more.
func throttlingSummary(b monitor.BacklogView) string {
	if !b.Throttling {
		return ""
	}
	catchUp := fmt.Sprintf("the replicas need %s to catch up (max_catch_up is %s)", about(b.CatchUpMS), ms(b.LimitMS))
	if b.WrittenPerSecond <= 1.5*b.AllowedPerSecond {
		return fmt.Sprintf("; writes are slowed to %.0f per second: %s", b.AllowedPerSecond, catchUp)
	}
	text := fmt.Sprintf("; writes should be slowed to %.0f per second, but are at %.0f: %s",
		b.AllowedPerSecond, b.WrittenPerSecond, catchUp)
	if b.CatchUpMS > b.LimitMS {
		text += boundExceeded
	}
	return text
}

// boundExceeded gives hot rows only as an example, because a monitor does not see which clients escape the commit delay.
const boundExceeded = ". The bound is exceeded, as when clients write hot rows directly to MariaDB; " +
	"the write port or the Go driver holds it for such clients"
