package history

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func ended(n int) operation.Record {
	at := time.Unix(int64(n), 0).UTC()
	return operation.Record{ID: strconv.Itoa(n), Kind: operation.Rejoin, StartedAt: at, EndedAt: &at, Outcome: operation.Done}
}

func encoded(t *testing.T, r operation.Record) entry {
	t.Helper()
	e, ok := encode(r)
	require.True(t, ok)
	return e
}

func TestStoredValuesAreNotShown(t *testing.T) {
	e, ok := decode(`{"id":"1","ended_at":"2026-01-01T00:00:00Z","detail":"Error 1062 (23000): Duplicate entry 'O'Neil' for key 'k'",
		"warnings":["Incorrect integer value: 'x' for column"],"steps":[{"detail":"Table has no partition for value 4711"}]}`)
	require.True(t, ok)
	require.Equal(t, "Error 1062 (23000): Duplicate entry [...]", e.record.Detail)
	require.Equal(t, []string{"Incorrect integer value: [...]"}, e.record.Warnings)
	require.Equal(t, "Table has no partition for value [...]", e.record.Steps[0].Detail)

	r := ended(1)
	r.Detail = "Duplicate entry [...] for key 'k'; Table has no partition for value [...]; s2 is read-only"
	require.Equal(t, r, encoded(t, r).record)
}

func TestCopiesConvergeInAnyOrder(t *testing.T) {
	var all []entry
	for n := 250; n > 0; n-- {
		all = append(all, encoded(t, ended(n)))
	}
	for seed := range uint64(5) {
		var kept []entry
		rows := slots{all[0].digest, all[0].digest, 7} // a duplicate and an unreadable row
		for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(len(all)) {
			kept = merge(kept, all[i:min(i+3, len(all))])
			for _, p := range rows.place(kept) {
				rows[p.slot] = p.entry.digest
			}
			require.False(t, rows.lacks(kept))
		}
		require.Equal(t, all[:maxEntries], kept)
		require.Empty(t, rows.place(kept))
	}
}

func TestRetriesDoNotDisplaceOtherOperations(t *testing.T) {
	var kept []entry
	for n := range 2 * maxEntries {
		r := ended(n)
		if n > 0 {
			r.Automatic, r.Outcome = true, operation.Failed
		}
		kept = merge(kept, []entry{encoded(t, r)})
	}
	require.Len(t, kept, maxRetries+1)
	require.Equal(t, "199", kept[0].record.ID)
	require.Equal(t, "0", kept[maxRetries].record.ID)
}

func TestLargeRecordIsShortened(t *testing.T) {
	r, long := ended(1), strings.Repeat("é", 2000)
	r.Steps = slices.Repeat([]operation.StepRecord{{Statement: long}}, 50)
	e := encoded(t, r)
	require.LessOrEqual(t, len(e.stored), maxEntryBytes)
	require.Len(t, e.record.Steps, 50)
	require.True(t, strings.HasPrefix(long, e.record.Steps[0].Statement))
	require.Contains(t, e.record.Warnings[0], "shortened")
	require.Equal(t, long, r.Steps[0].Statement)
	require.Len(t, new(slots).place(slices.Repeat([]entry{e}, 10)), maxBatchBytes/len(e.stored))
}

func TestUnreadableRowsAreIgnored(t *testing.T) {
	for _, stored := range []string{"", "null", "[", `{"id":"running"}`} {
		_, ok := decode(stored)
		require.False(t, ok, stored)
	}
}

func TestOriginalRecordReplacesItsStandIn(t *testing.T) {
	standIn, between, original := ended(1), ended(2), ended(3)
	standIn.ID = original.ID
	kept := merge([]entry{encoded(t, standIn), encoded(t, between), encoded(t, original)})
	require.Equal(t, []entry{encoded(t, original), encoded(t, between)}, kept)
}
