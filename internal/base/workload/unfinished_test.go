package workload

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestStillAwaited(t *testing.T) {
	transaction := func(id uint64, age time.Duration) Unfinished {
		return Unfinished{Client: Client{ID: id, Running: age}, Transaction: true}
	}
	holder := func(id uint64) Unfinished { return Unfinished{Client: Client{ID: id}, Lock: true} }
	before := []Unfinished{transaction(1, 0), transaction(2, 0), holder(3), transaction(4, 0)}
	awaited := []Unfinished{transaction(1, 2*time.Second), holder(3), transaction(5, old)}
	newer := []Unfinished{transaction(2, time.Second), transaction(6, 2*time.Second), holder(7)}
	require.Equal(t, awaited, StillAwaited(before, append(newer, awaited...), 2500*time.Millisecond))
}

func TestNextTransactionOfAClientIsNotAwaited(t *testing.T) {
	look := func(statement, writeIDs string) []Unfinished {
		var transactions []string
		for id := range strings.SplitSeq(writeIDs, ",") {
			transactions = append(transactions, "1,"+id)
		}
		clients := csvTable("ID,head", "1,"+statement)
		return UnfinishedIn([]sqlrows.Table{clients, csvTable("ID", "1"), csvTable("ID,write_id", transactions...)})
	}
	for name, c := range map[string]struct {
		statement, before, now string
		awaited                bool
	}{
		"the same transaction":            {"UPDATE t SET a=1", "7", "7", true},
		"the next transaction":            {"UPDATE t SET a=1", "7", "8", false},
		"the next one, which only reads":  {"SELECT 1", "7", "0", false},
		"a transaction that had read":     {"UPDATE t SET a=1", "0", "8", true},
		"a transaction that still reads":  {"SELECT 1", "0", "0", true},
		"the next part of a table's copy": {"ALTER TABLE t FORCE", "7", "8", true},
		"the next table of a DROP":        {"/* job */ DROP TABLE t", "7", "8", true},
		"an internal reader beside it":    {"UPDATE t SET a=1", "7,0", "7,0", true},
	} {
		awaited := StillAwaited(look(c.statement, c.before), look(c.statement, c.now), 300*time.Millisecond)
		require.Equal(t, c.awaited, len(awaited) == 1, name)
	}
	older := look("", "8")
	older[0].Running = time.Second
	require.Equal(t, older, StillAwaited(look("", "7"), older, 300*time.Millisecond), "the first look was outdated")
	require.Len(t, StillAwaited(look("UPDATE t SET a=1", "7"), look("CREATE TEMPORARY TABLE u (a INT)", "7"), 300*time.Millisecond), 1)
}

func TestLockHolderStaysUnfinishedWhileItCommits(t *testing.T) {
	require.NotContains(t, UnfinishedQuery(&topology.Server{}, nil), "semi-sync")
	clients, both := csvTable("ID,STATE", "1,Waiting for semi-sync ACK", "2,Waiting for semi-sync ACK"), csvTable("ID", "1", "2")
	found := UnfinishedIn([]sqlrows.Table{clients, both, both, csvTable("ID"), csvTable("ID", "1")})
	require.Len(t, found, 1)
	require.True(t, found[0].Lock)
}
