package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestApplierChecksOutliveTheChannelsAndTheMonitor(t *testing.T) {
	st, s := New(snapshottest.Env()), snapshottest.New(election.Primary)
	st.Primary.Record(s)
	checks := topology.ApplierChecks{User: "applier", Host: "localhost"}
	s.Servers[1].Apply.Checks = map[string]topology.ApplierChecks{"": checks}
	st.Primary.Record(s)

	next := New(snapshottest.Env())
	next.merge(map[string]map[string]row{"s2": st.rows}, false)
	require.Equal(t, checks, next.Primary.ApplierChecks(snapshottest.New(election.Primary).Servers).For("s1"))

	s.Servers[1].Apply.Checks = map[string]topology.ApplierChecks{"": {}}
	st.Primary.Record(s)
	next.merge(map[string]map[string]row{"s2": st.rows}, false)
	require.Empty(t, next.Primary.ApplierChecks(snapshottest.New(election.Primary).Servers), "an operator has withdrawn the option")
}
