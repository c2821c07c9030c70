package checks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestLostApplierAccountIsAFault(t *testing.T) {
	t.Parallel()
	servers, account := snapshottest.New(election.Primary).Servers, topology.ApplierChecks{User: "applier", Host: "%"}
	servers[1].Version, servers[1].Flavor = topology.ParseVersion("8.4.3")
	report := func(own statetable.ChannelChecks, mayDiffer ...string) Report {
		r := Report{ApplierChecks: attach.Checks{"s2": own, "s3": {ApplierChecks: account}}}
		reportApplierChecks(servers, mayDiffer, &r)
		return r
	}
	omitted := statetable.ChannelChecks{ApplierChecks: account, State: statetable.ChecksOmitted}
	require.Len(t, report(omitted).Faults, 1)
	require.Contains(t, report(omitted).Faults[0].Remedy, "PRIVILEGE_CHECKS_USER='applier'@'%'")
	require.Empty(t, report(omitted, "privilege_checks_user").Faults)
	require.Empty(t, report(statetable.ChannelChecks{}).Faults, "it was withdrawn, or never set")
	servers[1].Apply.ChecksUnread = true
	require.Len(t, report(statetable.ChannelChecks{}).Faults, 1)
}

func TestApplierChecksEndWithTheirChannel(t *testing.T) {
	t.Parallel()
	read := topology.ApplySettings{Checks: map[string]topology.ApplierChecks{"": {User: "applier"}}}
	c := Settings{apply: map[string]topology.ApplySettings{"s1": read, "s2": read}}
	c.forgetRemovedChannels(snapshottest.New(election.Primary).Servers)
	require.Empty(t, c.apply["s1"].Checks)
	require.Len(t, c.apply["s2"].Checks, 1)
}
