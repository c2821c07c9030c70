package backend

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/locks"
)

func TestFormerSessionsEndWithTheServer(t *testing.T) {
	t.Parallel()
	const unknown = time.Duration(math.MinInt64)
	for name, x := range map[string]struct {
		id, lastID uint64
		since      time.Duration
		want       bool
	}{
		"the server goes on":                  {id: 12, lastID: 11, since: 50 * time.Second, want: true},
		"its uptime is not known":             {id: 12, lastID: 11, since: unknown, want: true},
		"ids begin anew below":                {id: 9, lastID: 11, since: 50 * time.Second},
		"ids begin anew below another's":      {id: 11, lastID: 40, since: unknown},
		"ids begin anew, and are above again": {id: 12, lastID: 11, since: 110 * time.Second},
		"opened when the server just started": {id: 12, lastID: 11, since: 99 * time.Second, want: true},
	} {
		f := formerSessions{10: 100 * time.Second}
		f.outlived(x.id, x.lastID, x.since)
		_, left := f[10]
		require.Equal(t, x.want, left, name)
	}
}

func TestFormerSessionsThatHoldLocks(t *testing.T) {
	t.Parallel()
	f := formerSessions{7: 1, 8: 2, 9: 3}
	row := &locks.Row{}
	row.ServerLock.Holder.ConnectionID, row.PrimaryLock.Holder.ConnectionID = 8, 12
	require.Equal(t, formerSessions{8: 2}, f.holding(row))
}
