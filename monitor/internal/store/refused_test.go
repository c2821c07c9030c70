package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestRefusalLastsUntilTheServerReceives(t *testing.T) {
	t.Parallel()
	st, s := New(snapshottest.Env()), snapshottest.New(election.Primary)
	link, nothingNew := &s.Servers[2].Replication[0], func(*topology.Server) uint64 { return 0 }
	link.IO = "No"
	st.Refused.Record(s, func(*topology.Server) uint64 { return 1201 })
	require.Equal(t, map[string]uint64{"s3": 1201}, st.Refused.value, "neither the primary nor a replica that receives")

	st = successorOf(st)
	st.Refused.Record(s, nothingNew)
	want := []topology.Fault{{Code: "rejoin_failed", Text: "s3 cannot start to replicate (error 1201)"}}
	require.Equal(t, want, st.Refused.Amend(s.Servers)[2].Faults)
	require.Empty(t, s.Servers[2].Faults, "the snapshot is not changed")

	link.IO = "Yes"
	require.Empty(t, st.Refused.Amend(s.Servers)[2].Faults)
	st.Refused.Record(s, nothingNew)
	link.IO = "Connecting"
	require.Empty(t, st.Refused.Amend(s.Servers)[2].Faults)
}
