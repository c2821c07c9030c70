package checks

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestAsynchronousPair(t *testing.T) {
	t.Parallel()
	type scene struct {
		*snapshot.Snapshot
		*operation.Policy
		*Report
	}
	const fault, silent = `semi_sync_off s1 .*prepare .*--apply --drop-ins .* add --async`, `^\[\] \[\]$`
	for name, test := range map[string]struct {
		change func(scene)
		want   string
	}{
		"two servers":      {func(c scene) { c.Servers = c.Servers[:2] }, fault},
		"with a witness":   {func(scene) {}, fault},
		"chosen":           {func(c scene) { c.MayBeAsync = true }, silent},
		"left alone":       {func(c scene) { c.LeaveSemiSync = true }, silent},
		"standby":          {func(c scene) { c.Servers[0].ReadOnly = topology.Yes }, silent},
		"in maintenance":   {func(c scene) { c.Servers[1].Maintenance = true }, silent},
		"lossless":         {func(c scene) { c.Servers[0].SemiSync.PrimaryOn = true }, silent},
		"suspended":        {func(c scene) { c.fault("semi_sync_suspended", "s1", "", "") }, `^\[\{semi_sync_suspended[^}]*\}+\] \[\]$`},
		"a MaxScale":       {func(c scene) { c.ForeignMonitor = "a MaxScale runs" }, `^\[\] .*while a MaxScale runs`},
		"no state table":   {func(c scene) { c.StateSchema = "-" }, `^\[\] .*set state_schema`},
		"manual failovers": {func(c scene) { c.AutoFailover = false }, `^\[\] .*run lockstepctl prepare`},
	} {
		e, s, r := snapshottest.Env(), snapshottest.New(election.Primary), new(Report)
		e.Policy.AutoFailover, e.Policy.StateSchema = true, "lockstep"
		s.Servers[1].Replication[0].UsesGTID, s.Servers[2].Witness, s.Servers[2].Replication = true, true, nil
		test.change(scene{s, &e.Policy, r})
		s.Graph = topology.NewGraph(s.Servers)
		reportSemiSync(e, s, 0, r)
		require.Regexp(t, test.want, fmt.Sprint(r.Faults, r.Notes), name)
	}
}
