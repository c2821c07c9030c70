package workload

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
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
