package planning

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestRecordRulesOutALossOnlyWithProof(t *testing.T) {
	t.Parallel()
	type edit = func(*Cluster)
	on := func(n int, changes ...change) edit {
		return func(c *Cluster) {
			for _, f := range changes {
				f(&c.Servers[n-1])
			}
			c.Graph = topology.NewGraph(c.Servers)
		}
	}
	exposed := func(c *Cluster) { c.Workload.Exposed = true }
	writable := func(s *topology.Server) { s.ReadOnly = topology.No }
	filtered := func(c *Cluster) {
		for i := range c.Servers {
			c.Servers[i].Apply.Omissions = []string{"replicate_events_marked_for_skip=FILTER_ON_SLAVE"}
		}
	}
	const proven = "none, unless a KILL or a shutdown"
	for want, x := range map[string]struct {
		// planned changes what the planner sees, and later what the run sees after the promotion.
		planned, later edit
		relayLog       operation.RelayLog
		force          bool
	}{
		proven:                       {},
		"enabled is OFF":             {planned: on(1, acknowledges)},
		"has fallen back":            {planned: on(1, func(s *topology.Server) { s.SemiSync.FellBack = true })},
		"without an acknowledgement": {planned: exposed},
		"semi-sync was off":          {later: exposed},
		"marked_for_skip":            {planned: filtered},
		"binary log filter":          {planned: on(1, func(s *topology.Server) { s.Apply.BinlogFiltered = true })},
		"filters of s1 are not":      {planned: on(1, func(s *topology.Server) { s.Apply.Known = false })},
		"was shut down":              {planned: on(1, func(s *topology.Server) { s.ShutDown = true })},
		"not in its binary log":      {planned: on(1, func(s *topology.Server) { s.LogBin = topology.No })},
		"may have skipped":           {planned: on(2, func(s *topology.Server) { s.Apply.Tolerances = []string{"ALL"} })},
		"overridden":                 {force: true},
		"relay_log is proceed":       {relayLog: operation.RelayLogProceed},
		"not all semi-sync clients":  {planned: func(c *Cluster) { c.Revocation.AcknowledgersKnown = false }},
		"starts writable":            {planned: func(c *Cluster) { c.Revocation.StartsWritable = true }},
		"kept running":               {planned: on(3, func(s *topology.Server) { s.ReceivedAt = time.Minute })},
		"already writable":           {planned: on(2, alone, writable)},
		"s3 did not answer":          {later: on(3, down)},
		"s3 restarted":               {later: on(3, func(s *topology.Server) { s.StartedAt = start })},
		"s3 was writable too":        {later: on(3, alone, writable)},
		"s3 was not repointed":       {later: on(3, func(s *topology.Server) { s.Replication = replica(3, 1).Replication })},
		"s1 was writable":            {later: func(c *Cluster) { c.Servers[0], c.Primary = server(1), 1 }},
	} {
		f := newFake(t, server(1, strong, down), replica(2, 1, acknowledges), replica(3, 1, acknowledges))
		f.dead, f.servers[0].Apply.Known = true, true
		c, p, r := f.look(), policy(func(p *operation.Policy) { p.RelayLog = x.relayLog }),
			Request{Kind: operation.Failover, Force: x.force}
		if c.Revocation.AcknowledgersKnown = true; x.planned != nil {
			x.planned(&c)
		}
		plan, err := PlanFailover(c, p, r)
		require.NoError(t, err, want)
		copy(f.servers, c.Servers)
		run := Start("op-1", plan, p, r, f)
		f.drive(run, run.Turned)
		for !run.Ended() {
			if c = f.look(); x.later != nil {
				x.later(&c)
			}
			f.at += run.Advance(t.Context(), c, f)
		}
		last := run.Record.Steps[len(run.Record.Steps)-1]
		require.Equal(t, evidence.LossStep, last.Name, want)
		require.Contains(t, last.Detail, want)
		require.Equal(t, want == proven, last.Outcome == operation.Done, want)
	}
}
