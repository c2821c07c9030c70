package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestErrantChangeIsStoredOnceWhileItLasts(t *testing.T) {
	t.Parallel()
	st, s := New(snapshottest.Env()), snapshottest.New(election.Primary)
	record := func(state string, found evidence.ErrantChange) evidence.ErrantChange {
		logged, err := gtid.ParseState(state)
		require.NoError(t, err)
		s.Servers[2].BinlogState = logged
		st.ErrantChanges.Record(s, map[string]evidence.ErrantChange{"s3": found})
		return st.ErrantChanges.Get()["s3"]
	}
	first, other := evidence.ErrantChange{GTID: "9-3-1", Text: "at noon"}, evidence.ErrantChange{GTID: "8-3-1"}
	require.Equal(t, first, record("9-3-1", first))
	require.Equal(t, first, record("9-3-2", evidence.ErrantChange{GTID: "9-3-1", Text: "from noon to night"}))
	require.Equal(t, other, record("8-3-1", other))
	require.Zero(t, record("0-1-1", other))
}
