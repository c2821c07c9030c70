package prepare

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestJoinPlan(t *testing.T) {
	unique, err := gtid.ParsePosition("7-9-99")
	require.NoError(t, err)
	stopped := func(change func(*topology.Replication)) func(*Newcomer) {
		return func(n *Newcomer) {
			r := &n.Replication[0]
			r.IO, r.SQL, r.UsesGTID = "No", "No", true
			change(r)
		}
	}
	restarted := func(source string) func(*Newcomer) {
		return stopped(func(r *topology.Replication) { r.Host, r.SourceServerID = source, 0 })
	}
	restored := stopped(func(r *topology.Replication) { r.UsesGTID, r.RelayLogUnopened = false, true })
	withDropIn := func(n *Newcomer) {
		restored(n)
		n.Variables["rpl_semi_sync_slave_enabled"] = "ON"
	}
	for name, c := range map[string]struct {
		change  func(*Newcomer)
		refusal string
	}{
		"a replica":               {change: func(*Newcomer) {}},
		"below a relay":           {change: func(n *Newcomer) { n.Replication = from(2) }},
		"empty":                   {change: func(n *Newcomer) { n.Replication, n.Empty = nil, true }},
		"restored from a backup":  {change: func(n *Newcomer) { n.Replication, n.ReadOnly = nil, topology.Yes }},
		"in use":                  {func(n *Newcomer) { n.Replication = nil }, "has data and is writable"},
		"another primary":         {func(n *Newcomer) { n.Replication, n.ReaderHosts = nil, []string{"x"} }, "has replicas of its own"},
		"another cluster's":       {func(n *Newcomer) { n.Replication = from(9) }, "which is no member"},
		"with a taken server_id ": {func(n *Newcomer) { n.ServerID = 2 }, "both have server_id 2"},
		"stopped":                 {change: stopped(func(*topology.Replication) {})},
		"a clone of a replica":    {stopped(func(r *topology.Replication) { r.RelayLogUnopened = true }), "ALL; SET GLOBAL read_only=1"},
		"stopped without GTIDs":   {stopped(func(r *topology.Replication) { r.UsesGTID = false }), "a channel without GTIDs"},
		"with the only copy":      {stopped(func(r *topology.Replication) { r.Received = unique }), "has 7-9-99, which s1 lacks"},
		"restored without GTIDs":  {restored, "may not match its data; start or repair"},
		"it would acknowledge":    {withDropIn, "rpl_semi_sync_slave_enabled=OFF there, start or repair"},
		"a cold copy":             {change: restarted("s1")},
		"with an unknown backlog": {restarted("s2"), "does not show what its relay log has from s2:3306"},
	} {
		t.Run(name, func(t *testing.T) {
			scene := stock()
			n := Newcomer{Facts: scene.s[2]}
			n.ReplicaStatus = &sqlrows.Table{}
			c.change(&n)
			plan, err := NewJoinPlan(scene.cfg, n, scene.s[0].Server, []topology.Server{scene.s[0].Server.Server, scene.s[1].Server.Server}, scene.options)
			if c.refusal != "" {
				require.ErrorContains(t, err, c.refusal)
				return
			}
			require.NoError(t, err)
			require.NotEmpty(t, plan.Steps)
			for _, step := range plan.Steps {
				require.Equal(t, "s3", step.Server, "no member is changed")
			}
		})
	}
}

func TestNewcomerRestartsWithoutItsChannel(t *testing.T) {
	n := Newcomer{Facts: stock().s[2]}
	require.Contains(t, n.RestartAdvice(), "add the lines above and skip_slave_start to its my.cnf")
	n.Version, n.Flavor = topology.ParseVersion("8.4.3")
	require.Contains(t, n.RestartAdvice(), "add the lines above and skip_replica_start to its my.cnf")
	n.Replication = nil
	require.NotContains(t, n.RestartAdvice(), "skip_")
}

func TestNewcomerGetsThePluginNamesOfTheCluster(t *testing.T) {
	c := stock().oldPluginsOnS1("8.0.45")
	n := Newcomer{Facts: c.s[2], Empty: true}
	n.Replication = nil
	plan, err := NewJoinPlan(c.cfg, n, c.s[0].Server, serversOf(c.s[:2]), c.options)
	require.NoError(t, err)
	require.Contains(t, plan.DropIns[0].Text, "semisync_slave.so\nloose_rpl_semi_sync_source = OFF\nloose_rpl_semi_sync_replica = OFF\n")
}

func TestOnlyAReturningServerMayHaveDiverged(t *testing.T) {
	for _, c := range []struct{ returning, replicates, refused bool }{{true, false, false}, {false, false, true}, {true, true, true}} {
		scene := stock()
		n := Newcomer{Facts: scene.s[2], Returning: c.returning}
		n.ReplicaStatus, n.ReadOnly = &sqlrows.Table{}, topology.Yes
		if !c.replicates {
			n.Replication = nil
		}
		var err error
		n.BinlogState, err = gtid.ParseState("0-3-7")
		require.NoError(t, err)
		plan, err := NewJoinPlan(scene.cfg, n, scene.s[0].Server, []topology.Server{scene.s[0].Server.Server, scene.s[1].Server.Server}, scene.options)
		require.NoError(t, err)
		require.Equal(t, c.refused, len(plan.Manual) > 0, "%+v: %v", c, plan.Manual)
	}
}

func TestNewMemberReconnectsOnlyIfThatIsSafe(t *testing.T) {
	for name, change := range map[string]func(primary *Facts, link *topology.Replication){
		"":                            func(*Facts, *topology.Replication) {},
		"it would lose its relay log": func(_ *Facts, l *topology.Replication) { l.SQL = "No" },
		"it is fenced":                func(_ *Facts, l *topology.Replication) { l.IO = "No" },
		"it is delayed":               func(_ *Facts, l *topology.Replication) { l.Delay = 3600 },
		"it is below a relay":         func(_ *Facts, l *topology.Replication) { l.SourceServerID = 2 },
		"its source is demoted":       func(p *Facts, _ *topology.Replication) { p.ReadOnly = topology.Yes },
	} {
		s := stock().s
		s[0].Variables["rpl_semi_sync_master_enabled"] = "ON"
		change(&s[0], &s[2].Replication[0])
		step, due := acknowledgeStep(&s[2], []*Facts{&s[0], &s[1]})
		require.Equal(t, name == "", due, name)
		if due {
			require.Regexp(t, `STOP [^;]*IO_THREAD; [^;]*START [^;]*IO_THREAD;`, fmt.Sprint(step.Actions))
		}
	}
}
