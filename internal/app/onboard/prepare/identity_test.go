package prepare

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/members"
)

// stampedFor is a cluster whose s2 has the stamp that another identity has written for an address.
func stampedFor(address string) *scene {
	c := stock()
	c.cfg.Name, c.cfg.ID, c.cfg.ServerLock, c.cfg.PrimaryLock = "main", "second", "server", "primary"
	c.s[1].Stored.Stamp = members.NewIdentity("main", "first", "").Stamp(members.Member{Address: address})
	return c
}

func TestAnotherClustersServerNeedsTheFlag(t *testing.T) {
	const belongs, erases = `s2 belongs to the cluster "main" with cluster_id "first"`, `erase the marks of [^}]*first.*s2> DELETE FROM`
	c := stampedFor("s2:3306")
	c.s[2].Replication[0].SQL = "No" // its remedy must not come first
	_, err := NewPlan(c.cfg, c.s, c.options)
	require.ErrorContains(t, err, belongs)
	require.ErrorContains(t, err, "--replace-identity")

	c = stampedFor("s2:3306")
	c.options.ReplaceIdentity = true
	require.Regexp(t, "(?s)"+erases, c.planText(t))
	_, err = NewJoinPlan(c.cfg, Newcomer{Facts: c.s[1]}, c.s[0].Server, serversOf(c.s[:1]), c.options)
	require.ErrorContains(t, err, belongs)
	c.s[1].Monitored = true
	_, err = NewPlan(c.cfg, c.s, c.options)
	require.ErrorContains(t, err, "a monitor is using it")

	c = stampedFor("s2:3306")
	c.s[1].Maintenance = true
	require.NotContains(t, c.planText(t), "s2> ", "it is left out")
	c.s[1].Witness = true
	_, err = NewPlan(c.cfg, c.s, c.options)
	require.ErrorContains(t, err, belongs)

	require.Regexp(t, "(?s)"+erases, stampedFor("production:3306").planText(t), "a restored backup needs no flag")
}
