package checks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestFilterOfTheBinaryLog keeps a server from being promoted only beside a primary whose filters are
// known: it may have the same.
func TestFilterOfTheBinaryLog(t *testing.T) {
	t.Parallel()
	e, c := snapshottest.Env(), Settings{}
	filters := func(list string) map[string]string {
		return map[string]string{topology.BinlogDoDB: "", topology.BinlogIgnoreDB: list}
	}
	c.known = map[string]map[string]string{"s2": filters("scratch")}
	require.Empty(t, c.logFilter(e, "s2", "s1"))
	c.known["s1"] = filters("")
	require.Equal(t, "binlog_ignore_db = scratch", c.logFilter(e, "s2", "s1"))
	require.Empty(t, c.logFilter(e, "s1", "s1"))
	e.Policy.MayDiffer = []string{topology.BinlogIgnoreDB}
	require.Empty(t, c.logFilter(e, "s2", "s1"))
}
