package attach

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestNewChannelsGetTheApplierChecks(t *testing.T) {
	t.Parallel()
	none, usual := topology.ApplierChecks{}, topology.ApplierChecks{User: "applier", Host: "localhost", RowFormat: true}
	narrow := topology.ApplierChecks{User: "reports", Host: "%"}
	// look observes the servers a, b and c, of which those in channels are replicas.
	type byName = map[string]topology.ApplierChecks
	look := func(before Checks, channels byName) Checks {
		servers := make([]topology.Server, 3)
		for i, name := range []string{"a", "b", "c"} {
			s := &servers[i]
			s.Name, s.ServerID, s.Evidence = name, uint64(i+1), topology.Answered
			if checks, replicates := channels[name]; replicates {
				s.Replication, s.Apply.Checks = []topology.Replication{{SourceServerID: 1}}, byName{"": checks}
			}
		}
		return before.Observe(servers)
	}
	require.Nil(t, look(nil, byName{"b": none, "c": none}))

	all := look(nil, byName{"b": usual, "c": usual})
	require.Equal(t, usual, all.For("a"), "it has never had a channel")
	require.Equal(t, usual, look(all, nil).For("a"), "no channel is left")
	promoted := look(all, byName{"a": usual, "c": usual})
	require.Equal(t, usual, promoted.For("b"))
	half := look(promoted, byName{"a": none, "c": usual})
	require.Equal(t, usual, half.For("b"))
	require.Nil(t, look(half, byName{"a": none, "c": none}), "an operator has removed the option")

	mixed := look(look(nil, byName{"b": none, "c": narrow}), byName{"c": narrow})
	require.Equal(t, []topology.ApplierChecks{none, none, narrow}, []topology.ApplierChecks{mixed.For("a"), mixed.For("b"), mixed.For("c")})

	omitted := statetable.ChannelChecks{ApplierChecks: usual, State: statetable.ChecksOmitted}
	pair := look(look(nil, byName{"b": usual}), nil)
	lost := look(look(pair, byName{"a": none}), byName{"a": none})
	require.Equal(t, omitted, lost["a"], "the former primary lacks the account")
	require.Equal(t, usual, lost.For("b"))
	require.Equal(t, omitted, look(pair, byName{"b": none})["b"], "a rebuilt server lacks it")
	restored := look(lost, byName{"a": usual})
	require.Equal(t, statetable.ChecksSeen, restored["a"].State)
	require.Nil(t, look(restored, byName{"a": none}))
	require.Nil(t, look(look(all, byName{"a": none, "c": usual}), byName{"a": none, "c": none}), "withdrawn from the last channel")
	require.Zero(t, half["a"], "an operator has removed it from one channel")
	for name, checks := range look(mixed, byName{"a": none, "b": none, "c": narrow}) {
		require.Equal(t, statetable.ChecksSeen, checks.State, "only c ever had it: %s", name)
	}
}

func TestOnlyANewChannelIsGivenApplierChecks(t *testing.T) {
	t.Parallel()
	var s topology.Server
	s.Version, s.Flavor = topology.ParseVersion("8.4.3")
	c := Change{Source: dialect.Source{Address: "db1:3306"},
		Checks: topology.ApplierChecks{User: "o'x", Host: "%", RowFormat: true, PrimaryKey: "ON; DROP"}}
	change := func() string {
		sql, err := c.On(&s)
		require.NoError(t, err)
		return sql.Change
	}
	fresh := change()
	require.Contains(t, fresh, "REQUIRE_ROW_FORMAT=1 FOR CHANNEL")
	require.Contains(t, fresh, "User='o''x' AND Host='%'),'CHANGE REPLICATION SOURCE TO PRIVILEGE_CHECKS_USER=''o''''x''@''%''")
	require.NotContains(t, fresh, "DROP")
	s.Replication = []topology.Replication{{}}
	require.NotRegexp(t, "REQUIRE|PRIVILEGE", change())
	c.Replaces = true
	require.Equal(t, fresh, change())
}
