package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestApplierChecksOutliveTheChannelsAndTheMonitor(t *testing.T) {
	st, s := New(snapshottest.Env()), snapshottest.New(election.Primary)
	st.Primary.Record(s)
	checks := topology.ApplierChecks{User: "applier", Host: "localhost"}
	s.Servers[1].Apply.Checks = attach.Checks{"": checks}
	st.Primary.Record(s)

	next := New(snapshottest.Env())
	next.merge(map[string]map[string]row{"s2": st.rows}, false)
	require.Equal(t, checks, next.Primary.ApplierChecks(snapshottest.New(election.Primary).Servers).For("s1"))
}
