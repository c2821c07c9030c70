package monitor

import (
	"context"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/checks"
	"github.com/lockstep-ha/lockstep/monitor/internal/publication"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestStoppedReplication: what an operation has stopped is started again, also if the server was
// away meanwhile; what stops once it has run since, whoever was the primary monitor then, a person
// has stopped.
func TestStoppedReplication(t *testing.T) {
	t.Parallel()
	type look struct {
		io, sql         string
		away, secondary bool
		paused          string
	}
	for name, x := range map[string]struct {
		looks []look
		start bool
		until time.Duration
	}{
		"stopped":                    {looks: []look{{io: "No", sql: "No"}}, start: true},
		"it was away":                {looks: []look{{io: "No", sql: "No", away: true}, {io: "No", sql: "No"}}, start: true},
		"another monitor started it": {looks: []look{{io: "Yes", sql: "Yes", secondary: true}, {io: "No", sql: "No"}}},
		"it ran during a pause":      {looks: []look{{io: "Yes", sql: "Yes", paused: "by a person"}, {io: "Yes", sql: "No"}}},
		"it is yet to stop":          {until: 1 << 60, looks: []look{{io: "Yes", sql: "Yes"}, {io: "No", sql: "No"}}, start: true},
		"it has stopped, and ran":    {until: 1 << 60, looks: []look{{io: "No", sql: "No"}, {io: "Yes", sql: "Yes"}, {io: "No", sql: "No"}}},
	} {
		m := &Monitor{checks: checks.New(nil), env: snapshottest.Env(), store: store.New(snapshottest.Env()), ops: newOperations(), log: zerolog.Nop(), clock: newRealClock(), publisher: advertising("s1")}
		m.env.Policy.AutoRejoin = true
		m.ops.stopped["s2"] = x.until
		for _, l := range x.looks {
			st := snapshottest.New(election.Primary)
			m.timing = st.Timing
			st.Servers[1].Replication[0].IO, st.Servers[1].Replication[0].SQL = l.io, l.sql
			if l.away {
				st.Servers[1].Evidence = topology.TimedOut
			}
			st.Graph = topology.NewGraph(st.Servers)
			m.store.SetPaused(l.paused != "")
			m.forgetStopped(st)
			if !l.secondary {
				m.rejoin(context.Background(), m.hands(nil, st))
			}
		}
		require.Equal(t, x.start, m.ops.strayAt["s2"] != 0, name)
	}
}

// TestDrainedIsForgotten: what a stopped replica had applied is all that there is only until a primary is offered again,
// by whoever that is.
func TestDrainedIsForgotten(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		role    election.Role
		offered string
		kept    bool
	}{"no primary since": {election.Primary, "", true}, "a primary since": {election.Primary, "s1", false}, "another monitor leads": {election.Secondary, "", false}} {
		m := &Monitor{checks: checks.New(nil), env: snapshottest.Env(), store: store.New(snapshottest.Env()), ops: newOperations(), publisher: advertising("s1")}
		m.ops.stopped["s2"], m.ops.drained["s2"] = 0, true
		st := snapshottest.New(x.role)
		st.Primary.Advertised = x.offered
		st.Servers[1].Replication[0].IO, st.Servers[1].Replication[0].SQL = "No", "No"
		m.forgetStopped(st)
		require.Equal(t, x.kept, m.ops.drained["s2"], name)
	}
}

func advertising(server string) *publication.Publisher {
	p := &publication.Publisher{}
	p.Promoted(server, snapshottest.Now)
	p.Decide(publication.Input{Snapshot: snapshottest.New(election.Primary), Moving: true})
	return p
}
