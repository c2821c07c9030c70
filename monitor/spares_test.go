package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
)

func TestWhatCountsAsLostSpares(t *testing.T) {
	t.Parallel()
	// phase has the monitors that are seen for a while; nil if they are unknown.
	type phase struct {
		role  election.Role
		lasts time.Duration
		able  []string
	}
	const leads, follows = election.Primary, election.Secondary
	one, two, twins := []string{"a"}, []string{"a", "b"}, []string{"a", "a"}
	never, had, lost := store.Spares{}, store.Spares{Had: true}, store.Spares{Had: true, Lost: true}
	for name, x := range map[string]struct {
		from, want store.Spares
		phases     []phase
	}{
		"always one":                         {never, never, []phase{{leads, time.Hour, one}}},
		"the sessions of its former process": {never, never, []phase{{leads, 10 * time.Second, twins}, {leads, time.Hour, one}}},
		"a container and its successor":      {never, never, []phase{{leads, 45 * time.Second, two}}},
		"a container and its predecessor":    {never, never, []phase{{follows, 45 * time.Second, two}, {leads, time.Hour, one}}},
		"a spare that dies early":            {never, lost, []phase{{leads, 5 * time.Second, two}, {leads, 10 * time.Minute, one}}},
		"spares with the same name":          {never, had, []phase{{leads, 2 * time.Minute, twins}}},
		"nine minutes":                       {had, had, []phase{{leads, 9 * time.Minute, one}}},
		"nine minutes twice": {had, had,
			[]phase{{leads, 9 * time.Minute, one}, {leads, time.Minute, two}, {leads, 9 * time.Minute, one}}},
		"a spare in a crash loop": {had, lost,
			[]phase{{leads, 9 * time.Minute, one}, {leads, 5 * time.Second, two}, {leads, time.Minute, one}}},
		"unread peers":                  {had, had, []phase{{leads, time.Hour, nil}}},
		"only monitors that watch":      {had, lost, []phase{{leads, 10 * time.Minute, []string{}}}},
		"a restart of the last monitor": {lost, lost, []phase{{follows, 10 * time.Second, twins}, {leads, time.Second, one}}},
		"a second monitor":              {lost, had, []phase{{leads, time.Minute, two}}},
	} {
		var sp spares
		s, row := &snapshot.Snapshot{Timing: locks.Timing{Lease: 5 * time.Second, WaitTimeout: 10 * time.Second}}, x.from
		for _, p := range x.phases {
			s.Election.Role = p.role
			for range p.lasts / time.Second {
				s.Now += time.Second
				row = sp.observe(s, p.able, p.able != nil, row)
			}
		}
		require.Equal(t, x.want, row, name)
	}
}

func TestWhichMonitorsAreSpares(t *testing.T) {
	t.Parallel()
	v := &View{Holder: HolderCanFailOver, Monitors: []PeerView{{Name: "passive", Self: true, Passive: true},
		{Name: "able", AutoFailover: true, Operates: true}, {Name: "manual", Operates: true}, {Name: "no account", AutoFailover: true}}}
	names, known := ableMonitors(v, false)
	require.Equal(t, []string{"able"}, names)
	require.True(t, known)
	_, known = ableMonitors(v, true)
	require.False(t, known, "a peer has yet to be read")
	v.Holder = HolderNone
	_, known = ableMonitors(v, false)
	require.False(t, known, "the others may be beyond a partition")
}
