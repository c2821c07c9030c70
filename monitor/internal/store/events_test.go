package store

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
)

// createdEvents returns the list of a primary on which an enabled event was created in each of n seconds.
func createdEvents(t *testing.T, n uint64) []reconcile.Event {
	t.Helper()
	table := sqlrows.Table{Columns: []string{"EVENT_SCHEMA", "EVENT_NAME", "DEFINER", "STATUS", "CHARACTER_SET_CLIENT",
		"COLLATION_CONNECTION", "ORIGINATOR", "OWN_ID", "CHANGED_AT"}}
	for i := range n {
		at := strconv.FormatUint(i+1, 10)
		table.Rows = append(table.Rows,
			[]*string{new("app"), new("e" + at), new("app@%"), new("ENABLED"), new("utf8mb4"), new("utf8mb4_bin"), new("1"), new("1"), &at})
	}
	events, err := reconcile.ParseEvents(&table)
	require.NoError(t, err)
	return events
}

func TestCreatedEventsAreStoredAtOnceUnlessTheyNeverEnd(t *testing.T) {
	t.Parallel()
	st := New(snapshottest.Env())
	row := &st.DisabledEvents
	const created uint64 = 3 * creationBurst
	for n := uint64(1); n <= created; n++ {
		row.Record("s1", createdEvents(t, n))
		require.Equal(t, min(n, creationBurst), row.value.Newest, "stored")
		require.Equal(t, n, row.Get().Newest, "known to this monitor")
	}

	st.env.Clock = snapshottest.Clock(snapshottest.Now + time.Minute)
	row.Record("s1", createdEvents(t, created))
	require.Equal(t, created, row.value.Newest)

	st.Intent.Set(reconcile.Intent{From: "s1"})
	st.Intent.DeclareEvents(createdEvents(t, created+1))
	require.Equal(t, created+1, row.value.Newest, "a switchover does not wait")

	events := createdEvents(t, created+2)
	events[0].Status = "DISABLED"
	row.Record("s1", events)
	require.Len(t, row.value.Disabled, 1, "nor does a disabled event")
}
