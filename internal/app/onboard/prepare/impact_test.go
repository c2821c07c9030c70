package prepare

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestImpact(t *testing.T) {
	for name, test := range map[string]struct {
		change     func(*scene)
		has, lacks string
	}{
		"no application": {func(c *scene) { c.installed().s[0].Contents.Objects = nil }, "^$", "."},
		"installed": {func(c *scene) { c.installed().restarting() },
			"^s1 restarts.*a dump, from s1 to s2, then from s2 to s3.*writes on s1 wait.*CREATE TRIGGER.*flushes.*commits hang.*read-only",
			"repeat prepare|MEMORY|GTID|mariadb-backup|on s2|1290|InnoDB"},
		"restart by hand": {func(c *scene) { c.installed() }, "^s1 restarts.*until you repeat prepare", "rolling"},
		"binary log on": {func(c *scene) { c.s[0].BinlogFormat = "MIXED" },
			"^s1 restarts once if you.*rolling.*every changed row", "TRIGGER"},
		"trial":    {func(c *scene) { c.installed() }, "trial can scan whole tables on s1", "on s2"},
		"trusted":  {func(c *scene) { c.installed().set("log_bin_trust_function_creators", "ON") }, "binary log", "TRIGGER"},
		"declined": {func(c *scene) { c.options.Async, c.options.KeepFlushing = true, true }, "a dump", "commit"},
		"large": {func(c *scene) {
			c.installed().s[0].Volume = Volume{Bytes: 20 << 30, NotInnoDB: 1 << 30, HasMemoryTables: true}
		},
			"MEMORY.*20.0 GiB.*mariadb-backup.sh.*1.0 GiB of tables that are not InnoDB", "GTID"},
		"command": {func(c *scene) { c.cfg.Operations.RebuildCommand, c.s[0].Volume.Bytes = []string{"copy"}, 20<<30 },
			"with rebuild_command", "dump|scan"},
		"MySQL":     {func(c *scene) { c.mySQL("8.4.0") }, "clone plugin.*can wait.*1785", "1786|3748|TRIGGER"},
		"old MySQL": {func(c *scene) { c.mySQL("8.0.20") }, "until the copy ends.*1786", "3748"},
		"statements": {func(c *scene) { c.mySQL("8.4.0").s[0].BinlogFormat = "STATEMENT" },
			`temporary table \(error 3748\)`, "1786"},
		"resumed":  {func(c *scene) { c.following(1) }, "from s2 to s3.*locks nothing on the primary", "from s1|restarts once"},
		"existing": {func(c *scene) { c.following(1).following(2) }, "directly to s2 or s3 fail", "copied"},
	} {
		t.Run(name, func(t *testing.T) {
			c := apart().data(0)
			test.change(c)
			plan, err := NewPlan(c.cfg, c.s, c.options)
			require.NoError(t, err)
			require.Regexp(t, test.has, strings.Join(plan.Impact, " "))
			require.NotRegexp(t, test.lacks, strings.Join(plan.Impact, " "))
		})
	}
}

func TestReplacedHostAccountsAreNamed(t *testing.T) {
	notes := func(c *scene) string {
		c.data(0).s[2].Contents.HostAccounts = []string{"debian-sys-maint"}
		plan, err := NewPlan(c.cfg, c.s, c.options)
		require.NoError(t, err)
		return strings.Join(plan.Notes, "\n")
	}
	require.Regexp(t, "s3 gets.*debian-sys-maint", notes(apart().mySQL("8.4.0")))
	require.NotContains(t, notes(apart()), "debian-sys-maint")
}

func TestWritesAfterInterruption(t *testing.T) {
	c := apart().data(0)
	s, created, existing := &c.s[0], Plan{Primary: "s1", NewReplicas: []string{"s2"}}, Plan{Primary: "s1"}
	require.Regexp(t, "^Applications can write", describeWrites(created, s, true))
	require.Empty(t, LeftReadOnly(c.s))
	s.SemiSync = lossless(s)
	require.Regexp(t, "^Applications cannot write.*wait for a replica", describeWrites(existing, s, true))

	s.ReadOnly = topology.Yes
	require.Regexp(t, "^Applications cannot write.*read_only=0", describeWrites(created, s, true))
	require.Regexp(t, "^Applications cannot write.*read_only=0", LeftReadOnly(c.s))
	require.Regexp(t, "does not answer.*read_only=0", describeWrites(created, nil, true))

	// A failover may have fenced the server.
	require.NotContains(t, describeWrites(existing, s, true)+describeWrites(existing, nil, true), "read_only=0")
	s.Monitored = true
	require.NotContains(t, describeWrites(created, s, true)+LeftReadOnly(c.s), "read_only=0")
}

func TestDumpIsNotTakenForTheUnreachablePrimary(t *testing.T) {
	c := apart().data(1)
	position, err := gtid.ParsePosition("0-1-5")
	require.NoError(t, err)
	c.s[0].Contents, c.s[1].ReadOnly, c.s[1].SlavePos = nil, topology.Yes, position
	require.Empty(t, LeftReadOnly(c.s))
}
