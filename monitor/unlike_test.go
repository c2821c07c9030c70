package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestFilterOfTheBinaryLog keeps a server from being promoted only beside a primary whose filters are
// known: it may have the same.
func TestFilterOfTheBinaryLog(t *testing.T) {
	t.Parallel()
	m := &Monitor{env: snapshottest.Env(), store: store.New(snapshottest.Env())}
	m.mem.chosen = "s1"
	filters := func(list string) map[string]string {
		return map[string]string{topology.BinlogDoDB: "", topology.BinlogIgnoreDB: list}
	}
	m.likeness.known = map[string]map[string]string{"s2": filters("scratch")}
	require.Empty(t, m.logFilter("s2"))
	m.likeness.known["s1"] = filters("")
	require.Equal(t, "binlog_ignore_db = scratch", m.logFilter("s2"))
	require.Empty(t, m.logFilter("s1"))
	m.env.Policy.MayDiffer = []string{topology.BinlogIgnoreDB}
	require.Empty(t, m.logFilter("s2"))
}

// TestWaits: a replica that is at its first attempt to connect is left alone.
func TestWaits(t *testing.T) {
	t.Parallel()
	for errno, want := range map[uint64]bool{0: false, 2003: true, 1045: false} {
		require.Equal(t, want, waits(&topology.Replication{IO: "Connecting", SQL: "Yes", IOErrno: errno}))
	}
	require.False(t, waits(&topology.Replication{IO: "Connecting", SQL: "No", IOErrno: 2003}))
}
