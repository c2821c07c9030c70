package repair

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

const pause = 7 * time.Second

// answered returns batches for s2 that have ended with some codes, a distance apart.
func answered(distance time.Duration, codes ...uint16) (batches []allowance.Delivery) {
	for i, code := range codes {
		batches = append(batches, allowance.Delivery{
			Content: allowance.Content{Server: "s2"}, FinishedAt: time.Duration(i+1) * distance, Error: code})
	}
	return batches
}

func TestOnlyARepeatedRefusalLasts(t *testing.T) {
	t.Parallel()
	const unknown, lock, killed = 1201, sqlcode.LockWaitTimeout, sqlcode.ConnectionKilled
	for name, x := range map[string]struct {
		batches []allowance.Delivery
		want    uint64
	}{
		"once":                {batches: answered(pause, unknown)},
		"in one operation":    {batches: answered(time.Second, unknown, unknown, unknown)},
		"in two rejoins":      {batches: answered(pause, unknown, unknown), want: unknown},
		"accepted in between": {batches: answered(pause, unknown, 0, unknown)},
		"during a backup":     {batches: answered(pause, lock, lock, lock)},
		"killed":              {batches: answered(pause, killed, killed)},
	} {
		in, r := healthy(), Refusals{}
		in.Servers[1].Replication[0].IO = "No"
		r.Observe(in.Snapshot, x.batches)
		r.Observe(in.Snapshot, x.batches) // a batch stays in the outbox for many ticks
		require.Equal(t, x.want, r.Lasting(&in.Servers[1], Rejoins{}, pause), name)

		in.Servers[1].Replication[0].IO = "Yes"
		r.Observe(in.Snapshot, x.batches)
		in.Servers[1].Replication[0].IO = "No"
		r.Observe(in.Snapshot, x.batches)
		require.Zero(t, r.Lasting(&in.Servers[1], Rejoins{}, pause), "it has replicated since: %s", name)
	}
}

func TestRefusalThatIsNeverRetriedLasts(t *testing.T) {
	t.Parallel()
	in, c := refusedLogin()
	r := Rejoins{"s2": {since: 1}}
	require.True(t, r.Due(in, &c, 1, in.Now))
	r.Planned(&c, 1, nil, 0)
	require.Zero(t, Refusals{}.Lasting(&in.Servers[1], r, pause), "the rejoin is still running")
	r.Ended(&operation.Record{Kind: operation.Rejoin, To: "s2", Outcome: operation.Failed}, 0)
	require.False(t, r.Due(in, &c, 1, in.Now))
	require.EqualValues(t, sqlcode.AccessDenied, Refusals{}.Lasting(&in.Servers[1], r, pause))
}
