package prepare

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// apart is three empty servers that could replicate.
func apart() *scene {
	c := stock()
	for i := range c.s {
		c.s[i].Replication, c.s[i].Contents, c.s[i].LogReplicaWrites = nil, &Contents{}, topology.Yes
	}
	return c
}

func (c *scene) installed() *scene {
	for i := range c.s {
		c.s[i].ServerID, c.s[i].LogBin = 1, topology.TriOf(c.s[i].mySQL())
	}
	return c
}

func (c *scene) data(servers ...int) *scene {
	for _, i := range servers {
		c.s[i].Contents.Objects = []string{fmt.Sprint("app.t", i+1)}
	}
	return c
}

func (c *scene) following(i int) *scene {
	c.s[i].Replication, c.s[i].Contents, c.s[i].ReplicaStatus = from(1), nil, &sqlrows.Table{}
	c.s[i].Replication[0].UsesGTID = true
	return c
}

func (c *scene) restarting() {
	c.options.Restart = func(context.Context, topology.Settings, string) error { return nil }
}

func TestCreation(t *testing.T) {
	history, err := gtid.ParseState("0-2-7")
	require.NoError(t, err)
	own, err := gtid.ParseState("0-1-8")
	require.NoError(t, err)
	copied := func(c *scene) { // s1 from s2
		c.data(0, 1).s[1].Versions = map[string]uint64{copyRow + "s1": 1}
		c.s[0].SlavePos, c.s[1].BinlogState = history.Position(), history
	}
	overwritten := func(c *scene) {
		copied(c)
		c.s[1].Overwritten, c.s[0].ReadOnly = map[string]string{"s1": `"s1:3306"`}, topology.Yes
	}
	const refused = "^each of .* could be the primary"
	for name, test := range map[string]struct {
		change     func(*scene)
		has, lacks string // patterns for the due steps, or the refusal
	}{
		"empty":        {func(*scene) {}, "s2: take over.*s2: replicate from s1.*s3: replicate from s1", "copy|semi-sync"},
		"installed":    {func(c *scene) { c.installed() }, "^$", "."},
		"with restart": {func(c *scene) { c.installed().data(1).restarting() }, "^s1: restart.*s3: restart.*s2: restart", "replicate"},
		"MySQL": {func(c *scene) { c.mySQL("8.4.0").installed().restarting() },
			"s3: set a server_id.*s1: advance gtid_mode.*s2: restart", "s1: set a server_id"},
		"must_not":      {func(c *scene) { c.s[0].Promotion = topology.MustNot }, "s1: replicate from s2", "copy"},
		"one with data": {func(c *scene) { c.data(2) }, "s1: copy the data of s3.*s2: copy the data of s1", "take over"},
		"an account": {func(c *scene) { c.s[1].Contents = &Contents{Definitions: []string{"a"}, Details: []string{"a"}} },
			"s1: copy the data of s2", "take"},
		"half attached": {func(c *scene) { c.s[1].Replication = from(1); c.restarting() }, "s3: restart", "s[12]: restart"},
		"half copied":   {func(c *scene) { c.data(1).s[0].Contents.HalfCopied = true }, "s1: copy the data of s2", "take over"},
		"copied":        {copied, "s1: replicate from s2.*s3: copy the data of s1", "s1: copy|take over"},

		"writable at once":   {func(c *scene) { c.installed().restarting() }, "s1: restart[^;]*; s1: make the primary writable; $", "copy"},
		"first replica runs": {func(c *scene) { c.data(0).following(1) }, "s3: copy the data of s2", "data of s1"},
		"delayed replica":    {func(c *scene) { c.data(0).following(1).s[1].Replication[0].Delay = 9 }, "s3: copy the data of s1", "of s2"},
		"filtered replica":   {func(c *scene) { c.data(0).s[1].Apply.Filters = []string{"a"} }, "s3: copy the data of s1", "of s2"},
		"newer server":       {func(c *scene) { c.installed().data(0).s[2].Version.Major++ }, "install the version of s1 on s3", "s2"},

		"command interrupted": {overwritten, "s1: copy the data of s2", "take over"},
		"and written to":      {func(c *scene) { overwritten(c); c.s[0].BinlogState = own }, refused, "s3"},
		"and made writable":   {func(c *scene) { overwritten(c); c.s[0].ReadOnly = topology.No }, refused, "s3"},
		"and another server":  {func(c *scene) { overwritten(c); c.s[0].Address = "other:3306" }, refused, "s3"},

		"copy replicates": {func(c *scene) {
			c.data(0).following(1).following(2).s[0].Versions = map[string]uint64{copyRow + "s3": 1}
		},
			"s1: record that s3 has its copy", "s2 has its copy"},

		"two with data": {func(c *scene) { c.data(0, 2) }, "s1 has app.t1, and s3 has app.t3", "s2"},
		"an own account": {func(c *scene) { c.data(0).s[1].Contents.Definitions = []string{"the account a"} },
			"s2 has the account a", "s3"},
		"same GTIDs, no copy": {func(c *scene) { copied(c); c.s[1].Versions = nil }, refused, "s3"},
		"copy was written to": {func(c *scene) { copied(c); c.s[0].BinlogState = own }, refused, "s3"},
		"monitored":           {func(c *scene) { c.data(0).s[0].Monitored = true }, refused + ".*server add s2", "add s1"},
		"once monitored":      {func(c *scene) { c.data(0).s[0].Versions = map[string]uint64{"primary": 1} }, refused, "add s1"},
		"data out of sight":   {func(c *scene) { c.s[0].Maintenance, c.s[0].Contents = true, nil }, refused, "s1"},
		"listed twice":        {func(c *scene) { c.installed().s[0].Instance, c.s[1].Instance = "a", "a" }, "the same server", "s3"},
		"one disk image":      {func(c *scene) { c.s[0].UUID[0], c.s[1].UUID[0] = 1, 1 }, "auto.cnf", "s3"},
		"filtered log":        {func(c *scene) { c.s[0].LogFilter = "binlog_do_db = a" }, "binlog_do_db = a", "rebuild"},
	} {
		t.Run(name, func(t *testing.T) {
			c := apart()
			test.change(c)
			plan, err := NewPlan(c.cfg, c.s, c.options)
			var got strings.Builder
			if err != nil {
				got.WriteString(err.Error())
			}
			for _, s := range plan.Due() {
				got.WriteString(s.Server + ": " + s.Purpose + "; ")
				require.NotContains(t, fmt.Sprint(s.Actions), "hunter")
			}
			require.Regexp(t, test.has, got.String())
			require.NotRegexp(t, test.lacks, got.String())
		})
	}
}

func TestFirstDropInOfMySQLWithoutBinaryLogIsFinal(t *testing.T) {
	c := apart().mySQL("8.4.0").set("replica_parallel_workers", "4")
	c.s[0].LogBin = topology.No
	plan, err := NewPlan(c.cfg, c.s, c.options)
	require.NoError(t, err)
	require.Contains(t, plan.DropIns[2].Text, "replica_parallel_workers = 16")
}

func TestBlockers(t *testing.T) {
	for want, change := range map[string]func(*scene){
		"^$":                         func(c *scene) { c.s[1].Promotion, c.s[2].LogBin = topology.MustNot, topology.No },
		"s1 does not log.*do_db = a": func(c *scene) { c.s[0].LogFilter = "binlog_do_db = a" },
		"No replica can replace s1.*ignore_db = a.*delayed": func(c *scene) {
			c.s[1].LogFilter, c.s[2].Replication[0].Delay = "binlog_ignore_db = a", 60
		},
	} {
		c := stock()
		change(c)
		plan, err := NewPlan(c.cfg, c.s, c.options)
		require.NoError(t, err)
		require.Regexp(t, want, strings.Join(plan.Manual, " "))
	}
}

func TestCrossSiteCostIsNamed(t *testing.T) {
	c := stock().crossSite()
	c.s[1].Version.Patch = 8
	plan, err := NewPlan(c.cfg, c.s, c.options)
	require.NoError(t, err)
	require.Regexp(t, "If s2 crashes.*10.11.9", strings.Join(plan.Notes, "\n"))
}

func TestJudgeStartup(t *testing.T) {
	c := stock().set("read_only", "ON").set("log_bin", "ON").set("sync_binlog", "0")
	s, primary := &c.s[1], &c.s[0]
	require.Zero(t, judgeStartup(s, primary, true), "as after --keep-flushing")
	primary.Variables["sync_binlog"] = "1"
	require.Contains(t, judgeStartup(s, primary, true).Problem, "s2 has started with sync_binlog = 0,")
	require.False(t, judgeStartup(s, primary, true).Unsafe)
	s.Variables["read_only"] = "OFF"
	require.True(t, judgeStartup(s, primary, true).Unsafe)
	require.False(t, judgeStartup(s, primary, false).Unsafe)
}

func TestPartialRevokeHidesTables(t *testing.T) {
	global, hidden, readOnly := "GRANT SELECT, INSERT ON *.* TO `a`@`%`", "REVOKE SELECT, INSERT ON `app`.* FROM `a`@`%`",
		"REVOKE INSERT ON `app`.* FROM `a`@`%`"
	require.True(t, seesAllTables([][]*string{{&global}, {&readOnly}}))
	require.False(t, seesAllTables([][]*string{{&global}, {&hidden}}))
}

func TestEmptyMemberIsNotAddedUnderASecondAddress(t *testing.T) {
	for _, witness := range []bool{false, true} {
		c := apart()
		n := Newcomer{Facts: c.s[2], Empty: true}
		n.ServerID, n.Monitored, n.Witness = c.s[1].ServerID, true, witness
		_, err := NewJoinPlan(c.cfg, n, c.s[0].Server, serversOf(c.s[:2]), c.options)
		require.ErrorContains(t, err, "both have server_id")
	}
}
