package report

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLastMonitorHasNoDailyReminder(t *testing.T) {
	t.Parallel()
	var alarm Alarm
	now := time.Now()
	alarm.Observe(Situation{Concerns: []Concern{{Key: LastMonitorKey}}}, time.Second)
	require.Zero(t, alarm.News())
	alarm.Raise(now, Problem{Code: CodeLastMonitor})
	require.Equal(t, -1, alarm.News())
	require.Equal(t, -1, alarm.Reminder(now.Add(48*time.Hour)))
}

func TestFaultOfADaemonHasOneReminderADay(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, open := range []Incident{{}, {At: now, Code: CodeLastMonitor}, {At: now, Code: "down", Server: "s3"}} {
		alarm := Alarm{Incident: open}
		alarm.Observe(Situation{Concerns: []Concern{{Key: CodeHookFailed + "::m1"}}}, time.Second)
		alarm.Raise(now, Problem{Code: CodeHookFailed})
		require.Equal(t, -1, alarm.Reminder(now.Add(time.Hour)))
		tomorrow := now.Add(remindAfter)
		require.Zero(t, alarm.Reminder(tomorrow))
		alarm.Raise(tomorrow, Problem{Code: CodeHookFailed})
		require.Equal(t, -1, alarm.Reminder(tomorrow))
	}
}

func TestAlarmOfADeputyDoesNotReplaceThatOfAServer(t *testing.T) {
	t.Parallel()
	now := time.Now()
	shared := Alarm{Incident: Incident{At: now, Code: "down", Told: []string{"out:s3"}}}
	shared.TakeOver(&Alarm{Incident: Incident{At: now.Add(time.Minute), Code: CodeHookFailed, Told: []string{"hook_failed::m1"}}})
	require.Equal(t, Incident{At: now, Code: "down", Told: []string{"hook_failed::m1", "out:s3"}}, shared.Incident)
}
