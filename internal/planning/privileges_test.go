package planning

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// grantsWithout gives the monitor all that it can need on MySQL, except for one privilege on one server: "s2 RELOAD".
func grantsWithout(servers []topology.Server, missing string) map[string][][]*string {
	out := map[string][][]*string{}
	for _, s := range servers {
		all := accounts.GrantNames(dialect.Of(s).OperateGrants(true)) + ", SELECT, BINLOG_ADMIN, CLONE_ADMIN, TRANSACTION_GTID_TAG"
		for name := range strings.SplitSeq(all, ", ") {
			if s.Name+" "+name != missing {
				out[s.Name] = append(out[s.Name], []*string{new("GRANT " + name + " ON *.* TO `m`@`%`")})
			}
		}
	}
	return out
}

func TestPrivilegesAreProvedBeforeTheFirstChange(t *testing.T) {
	t.Parallel()
	const tag = ":shell:1"
	for _, tc := range []struct {
		how, tag, missing string
		refused           bool
	}{
		{"flashback", tag, "", false},
		{"flashback", tag, "s2 TRANSACTION_GTID_TAG", true},
		{"flashback", "", "s2 TRANSACTION_GTID_TAG", false},
		{"flashback", tag, "s1 TRANSACTION_GTID_TAG", false},
		{"flashback", "", "s2 RELOAD", true},
		{"flashback", "", "s2 BINLOG_ADMIN", true},
		{"flashback", "", "s1 SELECT", true},
		{"comparison", tag, "s2 TRANSACTION_GTID_TAG", false},
		{"comparison", "", "s2 REPLICATION_SLAVE_ADMIN", true},
		{"command", tag, "s1 TRANSACTION_GTID_TAG", true},
		{"command", "", "s1 TRANSACTION_GTID_TAG", false},
		{"command", "", "s1 RELOAD", true},
		{"command", "", "s2 RELOAD", false},
		{"clone", tag, "s1 TRANSACTION_GTID_TAG", false},
		{"clone", "", "s2 CLONE_ADMIN", true},
		{"clone", "", "s1 SELECT", true},
	} {
		history := oneUUID + ":1-9" + tc.tag
		servers := list(server(1, executed(oneUUID, history), version("8.4.3")),
			server(2, executed(twoUUID, history+","+twoUUID+":1"), version("8.4.3"), readOnly, looked))
		c, r, grants := cluster(servers...), Request{To: "s2", Force: true}, grantsWithout(servers, tc.missing)
		var err error
		if method := map[string]func(*operation.Policy){"command": copied, "clone": cloned}[tc.how]; method != nil {
			_, err = PlanRebuild(c, policy(method), r, facts(func(f *RebuildFacts) { f.Grants = grants }))
		} else {
			_, err = planFlashback(c, policy(salvaging), r, func(f *FlashbackFacts) {
				if f.Grants, f.Inspected.Tables = grants, []string{"`app`.`t`"}; tc.how == "comparison" {
					f.Begun.Stage = StageComparing
				}
			})
		}
		if !tc.refused {
			require.NoError(t, err, tc)
			continue
		}
		name, lacking, _ := strings.Cut(tc.missing, " ")
		require.ErrorContains(t, err, "on "+name+" lacks "+lacking, tc)
		require.ErrorContains(t, err, "sql_log_bin=0; GRANT "+lacking, tc)
	}
}
