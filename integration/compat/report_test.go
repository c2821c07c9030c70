package compat

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

// requireReport waits until a secondary has read the primary monitor's report, and same holds for their views.
func requireReport(t *testing.T, primary, secondary *binaries.Daemon, same func(t testing.TB, want, got monitor.View)) {
	t.Helper()
	suite.Eventually(t, func(t testing.TB) bool {
		want, err := view(t, primary)
		require.NoError(t, err)
		got, err := view(t, secondary)
		require.NoError(t, err)
		require.Equal(t, &monitor.ReportView{Monitor: want.Monitor.Name, Known: true}, got.Report)
		same(t, want, got)
		return true
	}, time.Minute, 100*time.Millisecond, "the secondary shows the report")
}

// sameRefusal compares a fault that only the primary monitor finds. Each version has its own words for the others.
func sameRefusal(t testing.TB, want, got monitor.View) {
	refusal := fault(want, "not_joined", "s3")
	require.NotZero(t, refusal)
	require.Contains(t, got.Faults, refusal)
}

func sameOperation(t testing.TB, want, got monitor.View) {
	require.NotNil(t, want.Operations.Running)
	require.Equal(t, want.Operations.Running, got.Operations.Running)
}

func sameOutage(t testing.TB, want, got monitor.View) {
	require.True(t, want.Operations.Failed && got.Operations.Failed)
	require.NotEmpty(t, want.Operations.Pending)
	require.Equal(t, want.Operations.Pending, got.Operations.Pending)
	require.NotEmpty(t, want.Diagnoses)
	require.NotEmpty(t, got.Diagnoses)
	w, g := want.Diagnoses[0], got.Diagnoses[0]
	require.Equal(t, []string{w.Code, w.Server, w.Happened, w.Command}, []string{g.Code, g.Server, g.Happened, g.Command})
	require.Contains(t, g.Action, strings.TrimSuffix(w.Action, ":")) // a secondary adds where to run a command
	// Each monitor begins with a sentence of its own, which says when it noticed the outage.
	_, means, _ := strings.Cut(w.Means, ". ")
	require.NotEmpty(t, means)
	require.Contains(t, g.Means, means)
}

func sameRebuild(t testing.TB, want, got monitor.View) {
	require.Len(t, want.Operations.Rebuilding, 1)
	require.Len(t, got.Operations.Rebuilding, 1)
	w, g := want.Operations.Rebuilding[0], got.Operations.Rebuilding[0]
	require.True(t, g.Running)
	require.NotEmpty(t, w.Step)
	require.Equal(t, []any{w.Step, w.Doing, w.Percent}, []any{g.Step, g.Doing, g.Percent})
}

// fault returns the fault of a server with that code, or the zero value.
func fault(v monitor.View, code, server string) monitor.FaultView {
	if i := slices.IndexFunc(v.Faults, func(f monitor.FaultView) bool { return f.Code == code && f.Server == server }); i >= 0 {
		return v.Faults[i]
	}
	return monitor.FaultView{}
}
