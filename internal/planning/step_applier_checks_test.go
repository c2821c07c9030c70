package planning

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestRejoinWarnsOfALostApplierAccount(t *testing.T) {
	t.Parallel()
	shows := func(account string) Answer {
		return Answer{Known: true, Tables: text([]string{"CHANNEL_NAME", "PRIVILEGE_CHECKS_USER"}, []string{"", account})}
	}
	for name, x := range map[string]struct {
		unread bool
		answer Answer
		want   string
	}{
		"restored": {false, shows("'applier'@'%'"), "^$"},
		"omitted":  {false, shows(""), "without privilege checks.*'applier'@'%'"},
		"no grant": {true, Answer{Known: true, Err: errTest}, "may lack its PRIVILEGE_CHECKS_USER"},
	} {
		f := newFake(t, server(1, func(s *topology.Server) { s.ServerID = 11 }), server(2))
		f.rule(rule{sql: mysql.ApplierChecksStatement, times: 1, answer: x.answer})
		c := f.look()
		c.Servers[1].DoneAt -= second
		if c.Servers[0].Apply.ChecksUnread = x.unread; !x.unread {
			c.ApplierChecks = attach.Checks{"s1": {ApplierChecks: topology.ApplierChecks{User: "applier", Host: "%"}}}
		}
		plan, err := PlanRejoin(c, policy(), Request{Kind: operation.Rejoin, To: "s2"}, History{Known: true})
		require.NoError(t, err)
		run := Start("op-1", plan, policy(), Request{Kind: operation.Rejoin}, f)
		f.drive(run, nil)
		require.Equal(t, operation.Done, run.Record.Outcome, name)
		require.Regexp(t, x.want, strings.Join(run.Record.Warnings, "\n"), name)
	}
}
