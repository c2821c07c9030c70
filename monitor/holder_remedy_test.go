package monitor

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
