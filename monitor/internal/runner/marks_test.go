package runner

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func newRunner() *Runner {
	e := snapshottest.Env()
	return New(e, store.New(e), nil)
}

// Replication that an operation has stopped is restarted. If it stops after it has run again, an operator did that.
func TestStoppedReplication(t *testing.T) {
	t.Parallel()
	type probe struct {
		io, sql string
		down    bool
	}
	stopped, running := probe{io: "No", sql: "No"}, probe{io: "Yes", sql: "Yes"}
	for name, x := range map[string]struct {
		probes []probe
		rejoin bool
		until  time.Duration
	}{
		"stopped":                 {probes: []probe{stopped}, rejoin: true},
		"it was down":             {probes: []probe{{"Yes", "Yes", true}, stopped}, rejoin: true},
		"it has run since":        {probes: []probe{running, stopped}},
		"one thread stops later":  {probes: []probe{running, {io: "Yes", sql: "No"}}},
		"it is yet to stop":       {until: 1 << 60, probes: []probe{running, stopped}, rejoin: true},
		"it has stopped, and ran": {until: 1 << 60, probes: []probe{stopped, running, stopped}},
	} {
		for _, role := range []election.Role{election.Primary, election.Secondary} {
			r := newRunner()
			r.MarkStopped("s2", x.until)
			var s *snapshot.Snapshot
			for _, p := range x.probes {
				s = snapshottest.New(role)
				s.Servers[1].Replication[0].IO, s.Servers[1].Replication[0].SQL = p.io, p.sql
				if p.down {
					s.Servers[1].Evidence = topology.TimedOut
				}
				r.Observe(s)
			}
			c := operation.Cluster{Now: s.Now, Servers: s.Servers, Graph: topology.NewGraph(s.Servers)}
			r.Describe(&c, s.Rows)
			reason, _ := operation.Stray(c, 1)
			require.Equal(t, x.rejoin, reason != "", "%s, as %s", name, role)
		}
	}
}

// A replica that has applied its relay log has everything only until any monitor advertises a primary again.
func TestDrainedIsForgotten(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		role       election.Role
		advertised string
		kept       bool
	}{
		"no primary since":      {election.Primary, "", true},
		"a primary since":       {election.Primary, "s1", false},
		"another monitor leads": {election.Secondary, "", false},
	} {
		r, s := newRunner(), snapshottest.New(x.role)
		r.marks["s2"], s.Primary.Advertised = marks{stopped: true, relayLogApplied: true}, x.advertised
		s.Servers[1].Replication[0].IO, s.Servers[1].Replication[0].SQL = "No", "No"
		r.Observe(s)
		require.Equal(t, x.kept, r.marks["s2"].relayLogApplied, name)
	}
}
