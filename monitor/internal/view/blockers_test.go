package view

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
)

func TestRemedyWithoutAPrimaryMonitor(t *testing.T) {
	for want, m := range map[string]MonitorView{
		"start the servers": {Majority: election.Tally{Running: 1, Needed: 2}},
		"start lockstepd":   {Majority: election.Tally{Running: 3, Needed: 2}, Passive: true},
		"wait":              {Majority: election.Tally{Running: 3, Needed: 2}},
	} {
		v := View{Monitor: m}
		require.Contains(t, noHolderRemedy(&v), want)
	}
}

func TestSecondaryNamesTheMonitorThatWillNotFailOver(t *testing.T) {
	v := View{Monitor: MonitorView{Role: election.Secondary}, Monitors: []PeerView{{Name: "m2"}, {Name: "app-1", Primary: true}},
		Holder: HolderCannotFailOver, Operations: OperationsView{Failed: true, Pending: "countdown"}}
	require.Contains(t, PendingReason(&v), "the primary monitor app-1 has auto_failover off")
	v.Holder = HolderCanFailOver
	require.Equal(t, "countdown", PendingReason(&v))
}
