package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
)

func TestAlarmOutlivesARecoveryThatDropsTheState(t *testing.T) {
	a := alarms{parts: &parts{store: store.New(&env.Env{Clock: newRealClock()})}}
	told := report.Incident{Told: []string{report.OutageKey}, At: time.Unix(1e9, 0)}
	a.store.Incident.Set(told)
	a.followRole(true)
	a.store.Reset()
	a.followRole(false)
	a.followRole(true)
	require.Equal(t, told, a.shared.Incident)
}
