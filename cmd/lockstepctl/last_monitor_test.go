package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	problems "github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
)

func TestLastMonitorHoldsUpNoCommand(t *testing.T) {
	v := well(t)
	v.Faults = []monitor.FaultView{{Code: problems.CodeLastMonitor, Text: problems.SparesLostText}}
	url := daemon(t, v)
	require.Equal(t, 1, ctl(t, "status", "--server", url).code)
	require.Equal(t, exitOK, ctl(t, "wait", "healthy", "--wait-timeout", "5s", "--server", url).code)
	require.NoError(t, checkAnswer{Clusters: []monitor.View{v}}.answer().err)
}
