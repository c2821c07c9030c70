package topology

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOverdue(t *testing.T) {
	const delay, limit, null = 3600, time.Hour + 10*time.Second, -1
	for name, c := range map[string]struct {
		// seen is for how long the monitor has known the transaction that the replica lacks.
		seen           time.Duration
		reported       int
		delaying, want bool
	}{
		"waiting":                              {time.Hour, delay, true, false},
		"applying":                             {time.Hour, delay + 1, false, false},
		"a new monitor":                        {time.Second, delay, true, false},
		"a new monitor, without a report":      {time.Second, null, false, false},
		"below a delayed replica":              {time.Minute, 0, false, false},
		"its report includes an idle day":      {time.Minute, 86400, true, false},
		"stuck before the monitor has started": {time.Second, delay + 11, false, true},
		"receiving nothing":                    {limit + time.Second, 0, false, true},
		"a stuck worker":                       {limit + time.Second, delay, true, true},
	} {
		var k LagTracker
		k.Note("s1", position("0-1-11"), 0)
		s := probed("0-1-10", c.seen, c.reported)
		s.Replication[0].Delaying = c.delaying
		require.Equal(t, c.want, k.Overdue(&s, limit, c.seen), name)
	}
}

// The tracker thins out old positions, which must not make a punctual replica late, or hide a stuck one.
func TestOverdueWithThinnedPositions(t *testing.T) {
	const delay, stuckAt, limit = 3600, 10_000, time.Hour + 10*time.Second
	var k LagTracker
	for second := 1; second < stuckAt+delay/2; second++ {
		now := time.Duration(second) * time.Second
		k.Note("s1", position(fmt.Sprint("0-1-", delay+second)), now)
		s := probed(fmt.Sprint("0-1-", min(second, stuckAt)), now, 0)
		if second%10 == 0 && k.Overdue(&s, limit, now) {
			require.Greater(t, second, stuckAt)
			t.Log("noticed after", second-stuckAt, "s")
			return
		}
	}
	t.Fatal("the stuck replica is not overdue")
}
