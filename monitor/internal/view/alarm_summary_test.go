package view

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// summaryAfter lets time pass, and returns the summary of the message that is due then.
func (s *alarmScene) summaryAfter(d time.Duration) string {
	s.t.Helper()
	s.conclude()
	v := AlarmView{&s.View}
	concerns := v.ListConcerns()
	for range d / time.Second {
		s.alarm.Observe(v.SituationOf(concerns), time.Second)
	}
	s.TakenAt = s.TakenAt.Add(d)
	m, due := v.NextMessage(&s.alarm, concerns)
	require.True(s.t, due)
	return m.Summary
}

func TestAlarmSummaryHasGravityAndCause(t *testing.T) {
	block := func(code, text string) func(*alarmScene) {
		return func(s *alarmScene) { s.Readiness = readiness.Blocked(readiness.Blocker{Code: code, Text: text}) }
	}
	failPrimary := func(s *alarmScene) { s.stop("s1"); s.Operations.Failed = true }
	cutOff := func(s *alarmScene) { failPrimary(s); s.Monitor.Name, s.facts.Outage.PrimaryAlive = "m2", true }
	for want, begin := range map[string]func(*alarmScene){
		"No writes: the primary s1 is down (connection refused)":                                     failPrimary,
		"m2 sees no working primary: this monitor cannot reach the primary s1, but its replicas can": cutOff,

		"Not ready for a failover: an operator has paused it": block(readiness.CodePaused, "an operator has paused it"),
		"Failover readiness unknown: MariaDB hides a login":   block("login_unverified", "MariaDB hides a login"),
		"Needs attention: s3 is down (connection refused)":    func(s *alarmScene) { s.stop("s3") },
	} {
		s := newAlarmScene(t)
		begin(s)
		require.Equal(t, want, s.summaryAfter(time.Hour))
	}
}

func TestSummariesOfAnIncident(t *testing.T) {
	s := newAlarmScene(t)
	s.stop("s3")
	s.addFault("writes_locked", "s1")
	require.Equal(t, "No writes: s1 has writes_locked", s.summaryAfter(time.Hour))
	s.Faults, s.Readiness = nil, readiness.Blocked()
	const remains = "Needs attention: s3 is down (connection refused)"
	require.Equal(t, "The outage is over. "+remains, s.summaryAfter(time.Hour))
	require.Equal(t, "Daily reminder. "+remains, s.summaryAfter(25*time.Hour))
	s.run("s3", topology.LabelReplica)
	require.Equal(t, "Resolved: s3 is down (connection refused)", s.summaryAfter(time.Hour))
}

func TestSummaryKeepsTheCapitalOfAName(t *testing.T) {
	v := AlarmView{&View{Servers: []ServerView{{Name: "Paris"}}}}
	for _, text := range []string{"Paris is down", "Lockstep is paused", "Überall"} {
		require.Equal(t, "Resolved: "+text, v.allClearSummary(report.Incident{Happened: text + "."}))
	}
}
