// The comparison of both daemons during an incident.

package life

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// incident is a state of the cluster that lasts until the test ends it, so that a slow machine cannot miss it.
type incident struct {
	name    string
	shownBy func(monitor.View) bool
}

func labelled(s *testdb.Server, label string) incident {
	return incident{s.Name() + ": " + label, func(v monitor.View) bool {
		return slices.ContainsFunc(v.Servers, func(sv monitor.ServerView) bool {
			return sv.Name == s.Name() && slices.Contains(sv.State, label)
		})
	}}
}

func down(s *testdb.Server) incident          { return labelled(s, topology.LabelDown) }
func inMaintenance(s *testdb.Server) incident { return labelled(s, topology.LabelMaintenance) }

func running(kind operation.Kind) incident {
	return incident{"a running " + string(kind), func(v monitor.View) bool {
		return v.Operations.Running != nil && v.Operations.Running.Kind == kind
	}}
}

func outage(code string) incident {
	return incident{"the outage " + code, func(v monitor.View) bool { return v.Outage != nil && v.Diagnoses[0].Code == code }}
}

func remediedBy(command string) incident {
	return incident{"the remedy " + command, func(v monitor.View) bool { return firstRemedy(v) == command }}
}

var paused = incident{"a pause", func(v monitor.View) bool { return v.Operations.Paused != "" }}

// awaitAgreement waits until both daemons show an incident, and the secondary tells all that the primary monitor tells.
// The simulation checks how soon that happens.
func (l *life) awaitAgreement(in incident) {
	l.t.Helper()
	began := time.Now()
	var agreed []string
	suite.Eventually(l.t, func(t testing.TB) bool {
		leader, secondary := l.daemons[0], l.daemons[1]
		if secondary.view(t).Monitor.Primary {
			leader, secondary = secondary, leader
		}
		want, got := leader.view(t), secondary.view(t)
		require.True(t, want.Monitor.Primary && !got.Monitor.Primary, "one daemon is the primary monitor")
		require.True(t, in.shownBy(want), "the primary monitor %s shows %q", leader.name, account(want))
		require.True(t, in.shownBy(got), "the secondary %s shows %q", secondary.name, account(got))
		agreed = account(want)
		require.Subset(t, account(got), agreed, "the view of the secondary %s", secondary.name)
		require.True(t, got.Report != nil && got.Report.Known, "the secondary has no report: %+v", got.Report)
		require.Subset(t, secondary.alarms(t), leader.alarms(t), "the metrics of the secondary %s", secondary.name)
		require.Equal(t, l.statusLevel(t, leader), l.statusLevel(t, secondary))
		return true
	}, patience, poll, "both daemons agree on "+in.name)
	l.compared = true
	l.t.Logf("  agreed on %s after %v: %s", in.name, time.Since(began).Round(poll), strings.Join(agreed, "; "))
}

// account lists what a view tells an operator, without the prose.
func account(v monitor.View) []string {
	run := cmp.Or(v.Operations.Running, &monitor.RunningView{Kind: "nothing"})
	facts := []string{
		fact("health", string(v.Health)),
		fact("primary", cmp.Or(v.Primary, &monitor.Endpoint{Name: "none"}).Name),
		fact("running", string(run.Kind), run.ID, run.To, run.Step),
		fmt.Sprint("joining ", v.Operations.Joining),
	}
	for _, f := range v.Faults {
		facts = append(facts, fact("fault", f.Code, f.Server, printedCommand.FindString(f.Remedy)))
	}
	for _, d := range v.Diagnoses {
		facts = append(facts, fact("diagnosis", d.Code, d.Server, commandOf(d)))
	}
	return facts
}

func fact(words ...string) string {
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

var raisedAlarm = regexp.MustCompile(`(?m)^(lockstep_(?:faults|operation_running|primary_failed)\{.*\}) [1-9]`)

// alarms lists the series of faults and operations that are not zero.
func (d *daemon) alarms(t testing.TB) (series []string) {
	t.Helper()
	for _, found := range raisedAlarm.FindAllStringSubmatch(string(d.get(t, "/metrics")), -1) {
		series = append(series, found[1])
	}
	for _, f := range d.view(t).Faults {
		require.Contains(t, strings.Join(series, " "), fmt.Sprintf("code=%q", f.Code), "the metrics of %s", d.name)
	}
	return series
}

var level = regexp.MustCompile(`\b(OK|WARNING|CRITICAL)\b`)

// statusLevel is the level that lockstepctl status prints, with its exit code.
func (l *life) statusLevel(t testing.TB, d *daemon) string {
	t.Helper()
	out, err := l.ask(d, "status")
	require.Regexp(t, level, out)
	return fmt.Sprintf("%s (%v)", level.FindString(out), err)
}

// awaitDoubt waits until a daemon that reaches no server says that it cannot know the state of the cluster.
func (l *life) awaitDoubt(d *daemon) {
	l.t.Helper()
	suite.Eventually(l.t, func(t testing.TB) bool {
		v := d.view(t)
		require.True(t, outage("too_few_servers").shownBy(v), account(v))
		require.True(t, v.Outage.Unconfirmed, v.Outage.Text)
		require.True(t, v.Report != nil && !v.Report.Known && v.Report.Reason != "", "%+v", v.Report)
		return true
	}, patience, poll, d.name+" says that it cannot know")
	l.compared = true
}
