package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func TestWaitOutlastsTheSettlingOfAnotherMonitor(t *testing.T) {
	v := monitor.View{Report: &monitor.ReportView{Monitor: "b", Known: true}}
	require.Empty(t, settling(v))
	v.Report.Recent = true
	require.Contains(t, settling(v), "may not accept operations yet")
}
