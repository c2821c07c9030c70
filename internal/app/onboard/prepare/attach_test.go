package prepare

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestStoppedReplicaIsNotPrepared(t *testing.T) {
	for _, threads := range [][2]string{{"Yes", "No"}, {"No", "Yes"}, {"No", "No"}} {
		c := stock()
		c.s[2].Replication[0].IO, c.s[2].Replication[0].SQL = threads[0], threads[1]
		_, err := NewPlan(c.cfg, c.s, c.options)
		require.ErrorContains(t, err, "s3 is not replicating")
	}
}

func TestNewReplicaIsEncryptedLikeTheOthers(t *testing.T) {
	for want, encrypted := range map[string]bool{"MASTER_SSL=0": false, "MASTER_SSL=1": true} {
		c := apart()
		c.s[1].Replication = from(1)
		c.s[1].Replication[0].TLS, c.s[2].AcceptsTLS = encrypted, true
		plan, err := NewPlan(c.cfg, c.s, c.options)
		require.NoError(t, err)
		require.Contains(t, fmt.Sprint(plan.Steps), want)
	}
}

func TestRestartOfTheApplierDiscardsNothing(t *testing.T) {
	received, err := gtid.ParsePosition("0-1-7")
	require.NoError(t, err)
	now := &stock().s[1]
	for io, want := range map[string]error{"Yes": nil, "Connecting": nil, "No": errKeepsRelayLog} {
		now.Replication = []topology.Replication{{IO: io, SQL: "No", UsesGTID: true, Received: received}}
		start, err := mayRestartApplier(now, "")
		require.Equal(t, want, err)
		require.Equal(t, want == nil, start)
	}
	now.Replication = nil
	start, err := mayRestartApplier(now, "")
	require.NoError(t, err)
	require.False(t, start)
}

func TestNewReplicaGetsTheApplierChecksOfTheOthers(t *testing.T) {
	c := apart().mySQL("8.4.3").following(1)
	for i := range c.s {
		c.s[i].GTIDMode = "ON"
	}
	c.s[1].Apply.Checks = map[string]topology.ApplierChecks{"": {User: "applier", Host: "localhost", RowFormat: true}}
	plan, err := NewPlan(c.cfg, c.s, c.options)
	require.NoError(t, err)
	require.Regexp(t, "PRIVILEGE_CHECKS_USER=''applier''@''localhost''.*REQUIRE_ROW_FORMAT=1", fmt.Sprint(plan.Steps))
}
