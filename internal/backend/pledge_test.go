package backend

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
)

func TestProbesHoldThePledgeOnlyInTime(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	holder, _ := fleetOf(t, s)
	follower, _ := fleetOf(t, s)
	pledged := func() bool {
		holder.Observe(t.Context())
		_, rows := follower.Observe(t.Context())
		return rows[0].Pledged
	}
	later := holder.cfg.Now() + time.Hour
	holder.Pledge(later)
	require.False(t, pledged(), "without the server lock")
	holder.Do(t.Context(), []Action{{Server: "s1", Kind: TakeServerLock}})
	require.True(t, pledged())
	require.True(t, pledged())
	holder.Pledge(holder.cfg.Now())
	require.False(t, pledged(), "one probe releases it")

	holder.Pledge(later)
	require.True(t, pledged())
	names := holder.cfg.Names
	names.Pledge += "_other"
	holder.Resize(holder.cfg.Servers, names)
	require.False(t, pledged(), "that of the former server list is released")
}
