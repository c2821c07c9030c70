package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestStoredDoubt(t *testing.T) {
	t.Parallel()
	set, err := gtid.ParseSet("44444444-4444-4444-4444-444444444444:27")
	require.NoError(t, err)
	killed, err := gtid.ParsePosition("0-1-27")
	require.NoError(t, err)
	for _, doubt := range []evidence.Doubt{{Missing: killed}, {Missing: gtid.PositionOfSet(set), ShutDown: true}} {
		leader := New(snapshottest.Env())
		read := func() evidence.Doubt {
			next := New(snapshottest.Env())
			next.Doubt.Note(map[string]evidence.Doubt{"s1": {}})
			next.merge(map[string]map[string]row{"s2": leader.rows}, false)
			require.False(t, next.Doubt.Record(), "its note is older than the row")
			return next.Doubt.News()["s1"]
		}
		leader.Primary.change("s1")
		leader.Doubt.Note(map[string]evidence.Doubt{"s1": {}})
		require.False(t, leader.Doubt.Record(), "a healthy cluster writes nothing")
		leader.Doubt.Note(map[string]evidence.Doubt{"s1": doubt})
		require.True(t, leader.Doubt.Record())
		require.Nil(t, leader.Doubt.News(), "its own row must not keep the doubt alive")
		require.Equal(t, doubt, read())

		leader.Move.Set(Move{})
		require.Equal(t, evidence.Doubt{ShutDown: doubt.ShutDown}, read(), "an older release has run an operation")
		require.True(t, leader.Doubt.Record())
		require.Equal(t, doubt, read(), "this release renews the row")

		leader.Primary.change("s2")
		require.Zero(t, read())
	}
}
