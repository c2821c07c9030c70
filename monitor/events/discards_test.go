package events

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestDiscardedTransactionsGetOneMail(t *testing.T) {
	suite.Extended(t)
	const file = "/salvage/a.binlog"
	host, err := os.Hostname()
	require.NoError(t, err)
	begin := func(t *testing.T, file string, count int) *scene {
		s := newScene(t)
		s.v.Health = monitor.HealthWarning
		s.ops = []operation.Record{{ID: "1", Kind: operation.Flashback, To: "s3", Outcome: operation.Done,
			SalvageFile: file, Salvaged: count}}
		s.expect(time.Minute)
		return s
	}
	t.Run("no alarm is open", func(t *testing.T) {
		s := begin(t, file, 2)
		s.v.Health = monitor.HealthOK
		require.Contains(t, s.expect(time.Hour, AllClear)[0].Reason, "on the host "+host+" (monitor m1), in this file:\n    "+file)
	})
	t.Run("an all-clear is owed", func(t *testing.T) {
		s := begin(t, file, 2)
		s.v.Alarm.Open = true
		require.Contains(t, s.expect(time.Second, Alarm)[0].Reason, file)
		s.v.Health = monitor.HealthOK
		s.expect(30 * time.Second)
		s.v.Alarm.Number, s.v.Alarm.Open, s.v.Alarm.AllClear = 1, false, true
		require.NotContains(t, s.expect(time.Hour, AllClear)[0].Reason, file)
	})
	t.Run("a warning lasts", func(t *testing.T) {
		s := begin(t, file, 2)
		require.Contains(t, s.expect(time.Hour, Alarm)[0].Reason, file)
		s.v.Health = monitor.HealthOK
		require.NotContains(t, s.expect(time.Hour, AllClear)[0].Reason, file)
	})
	t.Run("a fault of a daemon lasts", func(t *testing.T) {
		s := begin(t, file, 2)
		s.v.Faults, s.v.Alarm.Open, s.v.Alarm.OnlyMonitors = []monitor.FaultView{{Code: report.CodeHookFailed}}, true, true
		for i := range s.v.Servers {
			s.v.Servers[i].Evidence = topology.Answered.String()
		}
		require.Contains(t, s.expect(time.Minute, "fault_raised hook_failed", AllClear)[1].Reason, file)
	})
	t.Run("the monitor stops", func(t *testing.T) {
		s := begin(t, file, 2)
		s.v.Tick = 0
		require.Regexp(t, "(?s)no all-clear follows.*"+file, s.d.Next(s.v, s.ops)[0].Reason)
	})
	t.Run("the flashback fails", func(t *testing.T) {
		s := begin(t, "", 0)
		s.v.Health = monitor.HealthOK
		fail := func(id string, count int, undo string) {
			s.ops = append(s.ops, operation.Record{ID: id, Kind: operation.Flashback, To: "s3", Outcome: operation.Failed,
				SalvageFile: file, Salvaged: count, Steps: []operation.StepRecord{{Name: "undo transactions", Outcome: undo}}})
		}
		fail("before the undo", 2, operation.Failed)
		s.expect(time.Minute)
		fail("after the undo", 2, operation.Done)
		require.Contains(t, s.expect(time.Minute, AllClear)[0].Reason, file)
		fail("again", 0, "")
		s.expect(time.Minute)
	})
	t.Run("another monitor has written the file", func(t *testing.T) {
		s := begin(t, file, 0)
		s.v.Health = monitor.HealthOK
		require.Contains(t, s.expect(time.Hour, AllClear)[0].Reason, "the host of the monitor that began the flashback")
	})
	t.Run("nothing was undone", func(t *testing.T) {
		s := begin(t, "", 0)
		s.v.Health = monitor.HealthOK
		s.expect(time.Hour)
	})
}
