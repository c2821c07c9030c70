package events

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestFaultsOfMonitorsDoNotTurnAShortOutageIntoAnAlarm(t *testing.T) {
	for _, code := range []string{report.CodeLastMonitor, report.CodeHookFailed, report.CodeReloadFailed} {
		t.Run(code, func(t *testing.T) { shortOutageBeside(t, code) })
	}
}

func shortOutageBeside(t *testing.T, code string) {
	t.Helper()
	s := newScene(t)
	for i := range s.v.Servers {
		s.v.Servers[i].Evidence = topology.Answered.String()
	}
	s.v.Health, s.v.Faults = monitor.HealthWarning, []monitor.FaultView{{Code: code, Text: "a fault"}}
	s.v.Alarm.Open, s.v.Alarm.OnlyMonitors = true, true
	s.expect(time.Minute, "fault_raised "+code)
	s.v.Primary, s.v.Health = nil, monitor.HealthCritical
	s.state(1, "Down")
	s.expect(8*time.Second, "server_down s1")
	s.v.Primary, s.v.Health, s.v.Servers[0].UptimeMS = calm().Primary, monitor.HealthWarning, new(int64(2000))
	s.state(1, "Primary", "Running")
	require.Contains(t, s.expect(5*time.Minute, "outage s1", "server_up s1", "all_clear")[2].Reason, "One warning remains")
}
