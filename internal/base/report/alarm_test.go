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
