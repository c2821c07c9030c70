package backend

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/locks"
)

func TestHeartbeatIsBelievedOnlyInSequence(t *testing.T) {
	t.Parallel()
	h := heartbeat{slot: time.Second}
	for _, step := range []struct {
		name             string
		holder, now, age int
		slot             uint64
	}{
		{"the first one", 7, 100, 1, 0},
		{"the next one", 7, 118, 3, 116},
		{"the same again", 7, 120, 5, 116},
		{"the clock was set back", 7, 60, 0, 0},
		{"the clock reaches a dead holder's last one", 7, 132, 1, 0},
		{"it is still there", 7, 133, 2, 0},
		{"the holder lives", 7, 148, 1, 148},
		{"the lock has changed hands", 6, 164, 1, 0},
	} {
		answer := sqlrows.Table{Columns: []string{"h_holder", "h_now", "h_age"},
			Rows: [][]*string{{new(strconv.Itoa(step.holder)), new(strconv.Itoa(step.now)), new(strconv.Itoa(step.age))}}}
		row := locks.Row{ServerLock: locks.Lock{State: locks.Other, Holder: locks.Holder{ConnectionID: 7}}}
		h.read(answer.Row(0), &row)
		require.Equal(t, step.slot, row.Statement, step.name)
		require.Equal(t, step.slot != 0, row.Heartbeat, step.name)
		if row.Heartbeat {
			require.Equal(t, time.Duration(step.age)*time.Second, row.Idle, "the age is rounded up")
		}
	}
}

func TestAllClearNeedsTheServerLock(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	holder, _ := fleetOf(t, s)
	follower, _ := fleetOf(t, s)
	given := func() bool {
		holder.Observe(t.Context())
		_, rows := follower.Observe(t.Context())
		return rows[0].AllClear
	}
	holder.SetAllClear([]string{"s1"})
	require.False(t, given())
	holder.Do(t.Context(), []Action{{Server: "s1", Kind: TakeServerLock}})
	require.True(t, given())
	require.True(t, given())
	holder.SetAllClear(nil)
	require.False(t, given())

	locked := holder.Do(t.Context(), []Action{{Server: "s1", Kind: Ask, SQL: "SELECT RELEASE_ALL_LOCKS() AS n"}})[0]
	require.Equal(t, "4", locked.Tables[0].Row(0).String("n"), "one heartbeat is left beside the three locks of a vote")
}
