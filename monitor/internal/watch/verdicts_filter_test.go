package watch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestWhichFiltersDrain(t *testing.T) {
	t.Parallel()
	const a = "replicate_ignore_db=a"
	for name, tc := range map[string]struct {
		rules                [3]string
		mayDiffer            string
		relay, primaryUnread bool
		drained              [3]bool
	}{
		"one replica":         {rules: [3]string{1: a}, drained: [3]bool{1: true}},
		"all replicas":        {rules: [3]string{"", a, a}, drained: [3]bool{false, true, true}},
		"all servers":         {rules: [3]string{a, a, a}},
		"perhaps all servers": {rules: [3]string{"", a, a}, primaryUnread: true},
		"all but a replica":   {rules: [3]string{a, a, ""}, drained: [3]bool{1: true}},
		"a wider replica":     {rules: [3]string{a, a, a + ",b"}, drained: [3]bool{2: true}},
		"a wider primary":     {rules: [3]string{a + ",b", a, a}},
		"a narrower replica":  {rules: [3]string{a + ",b", a + ",b", a}, drained: [3]bool{1: true}},
		"a relay":             {rules: [3]string{1: a}, relay: true, drained: [3]bool{false, true, true}},
		"accepted":            {rules: [3]string{1: a}, mayDiffer: "replication_filters"},
		"a skipped event":     {rules: [3]string{1: "sql_slave_skip_counter=1"}},
	} {
		for _, primary := range []string{"s1", ""} {
			servers := snapshottest.New(election.Secondary).Servers
			for i, rule := range tc.rules {
				sv := &servers[i]
				sv.Apply = topology.ApplySettings{Known: i > 0 || !tc.primaryUnread}
				if rule != "" {
					sv.Apply.Filters = []string{rule}
				}
				for k := range sv.Replication {
					sv.Replication[k].Filters, sv.Replication[k].Filtered = sv.Apply.Filters, rule != ""
				}
			}
			if link := &servers[2].Replication[0]; tc.relay {
				link.Host, link.SourceServerID = "10.0.0.2", 2
			}
			drainFiltered(servers, primary, &operation.Policy{MayDiffer: []string{tc.mayDiffer}})
			got := [3]bool{servers[0].Drain, servers[1].Drain, servers[2].Drain}
			require.Equal(t, tc.drained, got, name)
		}
	}
}
