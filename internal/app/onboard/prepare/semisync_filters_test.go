package prepare

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

func (c *scene) setFilters(byServer ...[]string) {
	for i, filters := range byServer {
		s := &c.s[i]
		s.Apply.Known, s.Apply.Filters = true, filters
		for j := range s.Replication {
			s.Replication[j].Filters, s.Replication[j].Filtered = filters, len(filters) > 0
		}
	}
}

func TestFilteredReplicaBesideACompleteOneDoesNotBeginToAcknowledge(t *testing.T) {
	filters := []string{"replicate_ignore_db=cache"}
	for _, already := range []bool{false, true} {
		c := stock()
		c.setFilters(filters, filters, nil)
		c.s[1].Acknowledges = already
		plan, err := NewPlan(c.cfg, c.s, c.options)
		require.NoError(t, err)
		require.Equal(t, already, strings.Contains(plan.DropIns[0].Text, "AFTER_SYNC"))
	}
}

func TestOnlyThePrimarysFiltersLetAReplicaAcknowledge(t *testing.T) {
	const cache, logs = "replicate_ignore_db=cache", "replicate_ignore_table=app.logs"
	for name, test := range map[string]struct {
		primary, replica []string
		acknowledges     bool
	}{
		"shared":              {[]string{cache}, []string{cache}, true},
		"only on the primary": {[]string{cache}, nil, true},
		"only on the replica": {nil, []string{cache}, false},
		"an additional one":   {[]string{cache}, []string{cache, logs}, false},
	} {
		for _, c := range []*scene{stock(), stock().mySQL("9.7.0")} {
			c.setFilters(test.primary, test.replica, test.replica)
			plan, err := NewPlan(c.cfg, c.s, c.options)
			require.NoError(t, err, name)
			require.Equal(t, test.acknowledges, strings.Contains(plan.DropIns[0].Text, "AFTER_SYNC"), name)

			c.s[0].Variables[c.s[0].semiSync("master_enabled")] = "ON"
			n := Newcomer{Facts: c.s[2]}
			n.ReplicaStatus, n.GTIDMode = &sqlrows.Table{}, "ON"
			plan, err = NewJoinPlan(c.cfg, n, c.s[0].Server, serversOf(c.s[:2]), c.options)
			require.NoError(t, err, name)
			require.Equal(t, test.acknowledges, strings.Contains(plan.DropIns[0].Text, "AFTER_SYNC"), name)
		}
	}
}
