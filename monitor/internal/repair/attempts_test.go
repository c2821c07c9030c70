package repair

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestAttemptsOfARemovedServerAreForgotten(t *testing.T) {
	rule := &Rule{Name: "rule", Plan: func(*Input) []Fix { return nil }, Resolved: func(_ *Input, sv *topology.Server) bool { return sv.Writable() }}
	attempts := Attempts{{"rule", "removed"}: {Count: 1}, {"rule", "s2"}: {Count: 1}}
	attempts.Due(rule, &Input{Snapshot: snapshottest.New(election.Primary)}, func() time.Duration { return 0 })
	require.Equal(t, Attempts{{"rule", "s2"}: {Count: 1}}, attempts)
}
