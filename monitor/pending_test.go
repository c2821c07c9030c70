package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/failover"
)

func TestSecondaryNamesTheMonitorThatWillNotFailOver(t *testing.T) {
	v := View{Monitor: MonitorView{Role: election.Secondary}, Monitors: []PeerView{{Name: "m2"}, {Name: "app-1", Primary: true}},
		Holder: HolderCannotFailOver, Operations: OperationsView{Failed: true, Pending: "countdown"}}
	require.Contains(t, pendingReason(&v), "the primary monitor app-1 has auto_failover off")
	v.Holder = HolderCanFailOver
	require.Equal(t, "countdown", pendingReason(&v))
}

func TestBlockerTextOmitsItsRemedy(t *testing.T) {
	got := gateBlockers(failover.Gate{Cooldown: "blocked", RateLimit: "limited"})
	require.Equal(t, []string{"blocked", "limited"}, []string{got[0].Text, got[1].Text})
}
