package workload

import (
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

func TestLockHolderStaysUnfinishedWhileItCommits(t *testing.T) {
	require.NotContains(t, UnfinishedQuery(&topology.Server{}, nil), "semi-sync")
	clients, both := csvTable("ID,STATE", "1,Waiting for semi-sync ACK", "2,Waiting for semi-sync ACK"), csvTable("ID", "1", "2")
	found := UnfinishedIn([]sqlrows.Table{clients, both, both, csvTable("ID"), csvTable("ID", "1")})
	require.Len(t, found, 1)
	require.True(t, found[0].Lock)
}
