package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func adviceOn(t *testing.T, m *instance, code string) monitor.Diagnosis {
	t.Helper()
	all := m.View().Diagnoses
	i := slices.IndexFunc(all, func(d monitor.Diagnosis) bool { return d.Code == code })
	require.GreaterOrEqual(t, i, 0, all)
	return all[i]
}

func TestFlashbackBeginsSoonAfterALateGrant(t *testing.T) {
	t.Parallel()
	c, old := irreversiblePrimary(t, "MySQL", func(*operation.Policy) {})
	old.undoing.obstacle, old.undoing.deniedUntil = "", c.w.now+3*time.Minute
	c.pass(3*time.Minute - time.Second)
	require.False(t, c.ran(operation.Flashback))
	require.NotEmpty(t, old.waiting)
	require.Contains(t, adviceOn(t, c.leader(), "not_healed").Action, "GRANT ")
	c.pass(20 * time.Second)
	require.True(t, c.allHealthy() && c.ran(operation.Flashback))
}

func TestNoMonitorAdvisesWaitingForAFailedFlashback(t *testing.T) {
	t.Parallel()
	c, old := irreversiblePrimary(t, "MariaDB", func(*operation.Policy) {})
	old.undoing.obstacle, old.undoing.compareFails = "", true
	c.pass(90 * time.Second)
	d := adviceOn(t, c.leader(), "not_healed")
	require.Contains(t, d.Happened, "no space left")
	require.Contains(t, d.Action, "lockstepctl rebuild s1")
	for _, m := range c.monitors {
		if m != c.leader() {
			require.Equal(t, "lockstepctl explain", adviceOn(t, m, "rebuilding").Command)
		}
	}
}
