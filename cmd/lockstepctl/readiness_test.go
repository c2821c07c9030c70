package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

func TestStatusDuringASwitchover(t *testing.T) {
	l := statusOf(monitor.View{Health: monitor.HealthWarning, Diagnoses: []monitor.Diagnosis{{Happened: "A switchover is in progress."}}})
	require.Equal(t, warnHealth, l.health)
	require.Equal(t, "the primary is changing, 0 of 0 servers run. A switchover is in progress.", l.Text)
}

func TestCommandsUseTheVerdict(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		code           string
		auto           bool
		status         health
		faults         int
		healthy, ready bool
	}{
		{"", true, wellHealth, 0, true, true},
		{"no_quorum", true, warnHealth, 1, false, false},
		{"no_quorum", false, wellHealth, 0, true, false},
		{readiness.CodeCooldown, true, warnHealth, 1, true, false},
		{readiness.CodeHolderUnknown, true, warnHealth, 1, true, false},
		{readiness.CodeNoHolder, true, warnHealth, 0, false, false},
	} {
		v := monitor.View{Primary: &monitor.Endpoint{Name: "s1"}, Operations: monitor.OperationsView{AutoFailover: x.auto}}
		v.Readiness = readiness.Blocked(readiness.Blocker{Code: x.code, Text: "the cause", Remedy: "the remedy"}).Without("")
		var out strings.Builder
		require.Equal(t, x.status, statusOf(concluded(v)).health, x)
		checked := checkAnswer{Clusters: []monitor.View{v}}.answer()
		checked.text(&page{out: &out})
		require.Equal(t, x.faults, strings.Count(out.String(), labelFault), x)
		require.Equal(t, x.faults > 0, checked.err != nil, x)
		require.Equal(t, x.healthy, len(unhealthyBlockers(v)) == 0, x)
		require.Equal(t, x.ready, notReady(v, "") == "", x)
		if x.faults > 0 {
			require.Contains(t, out.String(), "-> the remedy")
		}
	}
}

func TestPowerRisksAreShownAndDoNotWarn(t *testing.T) {
	t.Parallel()
	v := monitor.View{Primary: &monitor.Endpoint{Name: "s1"}, Operations: monitor.OperationsView{AutoFailover: true}}
	v.Readiness = readiness.Blocked()
	v.Readiness.PowerRisks = []readiness.Blocker{{Server: "s1"}, {Server: "s3"}}
	status := statusOf(concluded(v))
	require.Equal(t, wellHealth, status.health)
	require.Contains(t, status.Text, "a power failure can lose commits on s1, s3")
}

func TestStatusShowsTheDaemonsHealth(t *testing.T) {
	t.Parallel()
	v := monitor.View{Primary: &monitor.Endpoint{Name: "s1"}}
	for level, want := range map[monitor.Health]health{
		"": warnHealth, monitor.HealthOK: wellHealth, monitor.HealthWarning: warnHealth, monitor.HealthCritical: criticalHealth,
	} {
		v.Health = level
		require.Equal(t, want, statusOf(v).health, level)
	}
}
