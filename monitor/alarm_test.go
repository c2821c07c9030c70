package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/internal/watch"
)

func TestAlarmOutlivesARecoveryThatDropsTheState(t *testing.T) {
	a := alarms{parts: &parts{Watcher: new(watch.Watcher)}}
	a.Store = store.New(snapshottest.Env())
	told := report.Incident{Told: []string{report.OutageKey}, At: time.Unix(1e9, 0)}
	a.Store.Incident.Set(told)
	a.followRole(true)
	a.Store.Reset()
	a.followRole(false)
	a.followRole(true)
	require.Equal(t, told, a.shared.Incident)
}
