package watch

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/test/stubfleet"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/advertise"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

// stuck is a fleet on which some kind of action never succeeds.
type stuck struct {
	stubfleet.Fleet
	rows []locks.Row
	fail backend.ActionKind
	done []backend.Action
}

func (f *stuck) Observe(context.Context) ([]topology.Server, []locks.Row) { return nil, f.rows }

func (f *stuck) Rows() []locks.Row { return f.rows }

func (f *stuck) Do(_ context.Context, actions []backend.Action) []backend.Outcome {
	out := make([]backend.Outcome, len(actions))
	for i, a := range actions {
		out[i] = backend.Outcome{Action: a, Result: backend.Done}
		if a.Kind == f.fail {
			out[i].Result = backend.ResultUnknown
			continue
		}
		f.done = append(f.done, a)
	}
	return out
}

func (f *stuck) Close(context.Context) error { return nil }

// TestFailedReleaseOffersNothingNew: while the lock on the old server could not
// be released, the new one is neither published nor offered.
func TestFailedReleaseOffersNothingNew(t *testing.T) {
	st := snapshottest.New(election.Primary)
	f := &stuck{rows: st.Rows, fail: backend.ReleasePrimaryLock}
	move := advertise.Offer{Name: "s2", Publish: "s2", Unpublish: []string{"s1"}}
	o := movePrimaryLock(t.Context(), snapshottest.Env(), f, move, "s1")
	require.Empty(t, o.Name)
	require.Empty(t, f.done, "the lock on s2 must not be taken")
	require.NotZero(t, o.Again)

	f.fail = backend.ReleaseAll
	o = movePrimaryLock(t.Context(), snapshottest.Env(), f, move, "s1")
	require.Equal(t, "s2", o.Name)
	require.Len(t, f.done, 2)
}
