package evidence

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestReuseNeedsProof(t *testing.T) {
	for name, x := range map[string]struct {
		file   string
		start  gtid.Position
		logged int
		differ []string
	}{
		"the GTID was lost and used again": {"bin.2", at(9), 10, []string{"s3"}},
		"nothing was lost":                 {"bin.2", at(10), 11, nil},
		"it has not been used again":       {"bin.2", at(9), 9, nil},
		"only the clock has changed":       {"bin.1", at(1), 11, nil},
		"the start is unknown":             {"bin.2", gtid.Position{}, 11, nil},
	} {
		var r Reuse
		w := newWorld()
		tick(w)
		w.servers[2].SlavePos = at(10)
		w.change(2, func(l *topology.Replication) { l.ReadFile = "bin.1" })
		require.False(t, r.Observe(w.servers, 0), name)
		w.servers[0].StartedAt = w.now
		logs(x.logged)(w)
		require.True(t, r.Observe(w.servers, 0), name)
		r.Compare("s1", x.file, x.start)
		require.False(t, r.Observe(w.servers, 0), name)
		require.Equal(t, x.differ, r.Differ(), name)

		w.servers[2].Suspect = true
		r.Observe(w.servers, 0)
		require.Empty(t, r.Differ(), name)
	}
}

func TestReuseIsFoundWithoutSeeingTheRestart(t *testing.T) {
	for name, x := range map[string]struct {
		errno           uint64
		logged, resetTo int
		differ          []string
	}{
		"the primary refuses a replica that is ahead": {errno: 1236, logged: 9, differ: []string{"s3"}},
		"the replica was probed a moment later":       {logged: 9},
		"the primary has purged what comes next":      {errno: 1236, logged: 10},
		"the replica is reset too":                    {errno: 1236, logged: 1, resetTo: 1},
	} {
		var r Reuse
		w := newWorld()
		tick(w)
		logs(x.logged)(w)
		w.servers[2].SlavePos = at(10)
		w.change(2, func(l *topology.Replication) { l.IOErrno = x.errno })
		r.Observe(w.servers, 0)
		require.Empty(t, r.Differ(), name)

		w.change(2, func(l *topology.Replication) { l.IOErrno = 0 })
		if x.resetTo != 0 {
			w.servers[2].SlavePos = at(x.resetTo)
			r.Observe(w.servers, 0)
		}
		logs(16)(w)
		r.Observe(w.servers, 0)
		require.Equal(t, x.differ, r.Differ(), name)
	}
}

// The primary has the GTID again, and is read-only. Clients can have written it only if the primary was writable before.
func TestHistoryThatAnOperatorRestoresIsNoReuse(t *testing.T) {
	for before, differ := range map[topology.Tri][]string{topology.Yes: nil, topology.No: {"s3"}} {
		var r Reuse
		w := newWorld()
		tick(w)
		logs(9)(w)
		w.servers[0].ReadOnly, w.servers[2].SlavePos = before, at(10)
		w.change(2, func(l *topology.Replication) { l.IOErrno = 1236 })
		r.Observe(w.servers, 0)
		logs(16)(w)
		for _, readOnly := range []topology.Tri{topology.Yes, topology.Yes, topology.No} {
			w.servers[0].ReadOnly = readOnly
			r.Observe(w.servers, 0)
		}
		require.Equal(t, differ, r.Differ())
	}
}

// A mark would rule out the replica that has to replace the outdated primary.
func TestReuseSparesTheSuccessorOfAnOutdatedPrimary(t *testing.T) {
	for name, x := range map[string]struct {
		then   event
		differ []string
	}{
		"it has more in its relay log": {then: receives(15)},
		"another replica has more": {then: func(w *world) {
			w.servers[1].SlavePos, w.servers[1].CurrentPos = at(15), at(15)
		}},
		"it has read on in the new file": {func(w *world) {
			receives(15)(w)
			w.change(2, func(l *topology.Replication) { l.ReadFile = "bin.2" })
		}, []string{"s3"}},
	} {
		var r Reuse
		w := newWorld()
		tick(w)
		w.servers[2].SlavePos = at(10)
		w.change(2, func(l *topology.Replication) { l.ReadFile = "bin.1" })
		r.Observe(w.servers, 0)
		w.servers[0].StartedAt = w.now
		logs(11)(w)
		r.Observe(w.servers, 0)
		r.Compare("s1", "bin.2", at(9))
		x.then(w)
		r.Observe(w.servers, 0)
		require.Equal(t, x.differ, r.Differ(), name)

		logs(16)(w)
		r.Observe(w.servers, 0)
		require.Equal(t, []string{"s3"}, r.Differ(), "%s, and the primary has passed it", name)
	}
}

func TestPositionIsStaleUntilItAdvancesAfterARestart(t *testing.T) {
	var r Reuse
	w := newWorld()
	stale := func(events ...event) []string {
		for _, e := range events {
			e(w)
		}
		r.Observe(w.servers, 0)
		return r.Stale()
	}
	require.Empty(t, stale(tick, tick))

	w.servers[0].StartedAt = w.now
	require.Contains(t, stale(receives(16)), "s3", "it may have come before the crash")
	require.Contains(t, stale(tick, tick), "s3")
	require.Contains(t, stale(tick), "s3")
	require.NotContains(t, stale(receives(17)), "s3")
}
