package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// TestSwitchoverWaitsForEvents: it would take those for disabled by a person that have yet to be enabled.
func TestSwitchoverWaitsForEvents(t *testing.T) {
	t.Parallel()
	m := &Monitor{env: snapshottest.Env(), store: store.New(snapshottest.Env()), ops: newOperations(), publisher: advertising("s2")}
	m.ops.enabling = new(operation.Enabling)
	_, err := m.operation(t.Context(), nil, Command{Action: ActSwitchover, Server: "s1"})
	require.ErrorIs(t, err, ErrBusy)
	require.ErrorContains(t, err, "scheduled events are still being enabled on s2")
}

// TestRefusedReplicaIsNamedAfterAPause: else the write probe would be ignored for a rejoin that nobody tries.
func TestRefusedReplicaIsNamedAfterAPause(t *testing.T) {
	t.Parallel()
	m := &Monitor{env: snapshottest.Env(), store: store.New(snapshottest.Env()), ops: newOperations()}
	m.ops.refused["s2"], m.ops.resumed["s2"] = operation.Refusal{Code: "rejoin_failed"}, "s1 "
	m.rejoin(t.Context(), nil) // auto_rejoin is off
	require.Empty(t, m.ops.refused)
	require.Empty(t, m.ops.resumed)
}
