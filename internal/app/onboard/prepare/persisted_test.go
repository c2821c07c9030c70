package prepare

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

const preparedAt = 1000

// restartedWithDropIns is a MySQL cluster that an earlier release has prepared. side translates the names of the plugins.
func restartedWithDropIns(version string, side *strings.Replacer) *scene {
	c := stock().mySQL(version)
	source, replica := side.Replace("rpl_semi_sync_source"), side.Replace("rpl_semi_sync_replica")
	for i := range c.s {
		s := &c.s[i]
		s.GTIDMode, s.LogReplicaWrites, s.ReadDropIn, s.TablesCreated = "ON", topology.Yes, true, preparedAt
		s.Persisted = map[string]string{"replica_parallel_workers": "16", "replica_net_timeout": "15", "sync_binlog": "1",
			replica + "_enabled": "ON"}
		s.Variables = map[string]string{source + "_enabled": "OFF", source + "_timeout": neverMS, "log_replica_updates": "ON",
			"gtid_mode": "ON", "enforce_gtid_consistency": "ON", "relay_log_recovery": "ON", "binlog_format": "ROW", flushLog: "1"}
		maps.Copy(s.Variables, s.Persisted)
		s.FromStartup, s.Persisters = slices.Collect(maps.Keys(s.Variables)), map[string]Persister{}
		for name := range s.Persisted {
			s.Persisters[name] = Persister{Admin: true, At: preparedAt}
		}
		s.Registered, s.LoadedTwice = []string{source, replica}, []string{source, replica}
	}
	return c
}

// withDigests lets the servers run with the digests of the drop-ins that prepare writes now.
func (c *scene) withDigests(t *testing.T) *scene {
	t.Helper()
	plan, err := NewPlan(c.cfg, c.s, c.options)
	require.NoError(t, err)
	for _, d := range plan.DropIns {
		_, digest, found := strings.Cut(d.Text, "\nreport_user = ")
		require.True(t, found, d.Text)
		c.s[slices.IndexFunc(c.s, func(f Facts) bool { return f.Name == d.Server })].Variables["report_user"] = strings.TrimSpace(digest)
	}
	return c
}

func TestOutdatedDropInKeepsSafetyValues(t *testing.T) {
	for name, start := range map[string]func(*scene){
		"of an earlier release": func(*scene) {},
		"with --keep-flushing": func(c *scene) {
			c.options.KeepFlushing = true
			c.withDigests(t).options.KeepFlushing = false
		},
		"of a server that did not acknowledge": func(c *scene) {
			c.options.Async = true
			c.withDigests(t).options.Async = false
		},
		"and the operator's report_user": func(c *scene) { c.s[1].Variables["report_user"] = "mine" },
	} {
		c := restartedWithDropIns("9.7.0", strings.NewReplacer())
		c.s[1].Persisted["gtid_mode"], c.s[1].Persisters["gtid_mode"] = "ON", Persister{Admin: true, At: preparedAt}
		start(c)
		require.ElementsMatch(t, []string{"gtid_mode", "replica_parallel_workers"}, planned(t, c, "RESET PERSIST IF EXISTS "), name)
		plan, err := NewPlan(c.cfg, c.s, c.options)
		require.NoError(t, err)
		require.Regexp(t, "s2 keeps the persisted values of [^.]*sync_binlog, because the drop-in", fmt.Sprint(plan.Notes), name)
		require.Empty(t, plan.Restarts, name)
		s2 := plan.DropIns[slices.IndexFunc(plan.DropIns, func(d DropIn) bool { return d.Server == "s2" })]
		require.True(t, s2.Loaded, name)
		require.Equal(t, c.s[1].Variables["report_user"] != "mine", strings.Contains(s2.Text, "report_user"), name)
	}
}

func TestEveryServerGetsTheRowsThatOneNeeds(t *testing.T) {
	const insert = "INSERT IGNORE INTO mysql.plugin (name, dl) VALUES "
	source, replica := "('rpl_semi_sync_source', 'semisync_source.so')", "('rpl_semi_sync_replica', 'semisync_replica.so')"
	for name, test := range map[string]struct {
		change func(s3 *Facts)
		rows   []string
	}{
		"all have their drop-ins": {func(*Facts) {}, nil},
		"s3 has installed one":    {func(s3 *Facts) { s3.Registered = []string{"rpl_semi_sync_replica"} }, []string{replica}},
		"s3 is about to install both": {func(s3 *Facts) {
			maps.DeleteFunc(s3.Variables, func(name, _ string) bool { return strings.HasPrefix(name, semiSyncPrefix) })
		}, []string{source, replica}},
	} {
		c := restartedWithDropIns("9.7.0", strings.NewReplacer())
		for i := range c.s {
			c.s[i].Registered, c.s[i].LoadedTwice = nil, nil
		}
		test.change(&c.s[2])
		require.Equal(t, test.rows, planned(t, c, insert), name)
	}
}

func TestNewcomerNeedsTheRowOfEachPlugin(t *testing.T) {
	c := restartedWithDropIns("9.7.0", strings.NewReplacer())
	c.s[0].Variables["rpl_semi_sync_source_enabled"] = "ON"
	needed := func() []string {
		n := Newcomer{Facts: c.s[2]}
		n.ReplicaStatus = &sqlrows.Table{}
		plan, err := NewJoinPlan(c.cfg, n, c.s[0].Server, serversOf(c.s[:2]), c.options)
		require.NoError(t, err)
		return plan.NeededRows()
	}
	c.s[2].Variables["clone_buffer_size"] = "4194304" // from my.cnf
	require.Empty(t, needed())
	c.s[2].LoadedTwice = nil
	require.Equal(t, []string{"rpl_semi_sync_source", "rpl_semi_sync_replica"}, needed())
	c.s[2].Registered, c.s[2].CloneRegistered = nil, true
	delete(c.s[2].Variables, "rpl_semi_sync_source_enabled")
	require.Equal(t, []string{"rpl_semi_sync_source", "clone"}, needed())
}

func TestDropInTakesOver(t *testing.T) {
	all := []string{"replica_net_timeout", "rpl_semi_sync_replica_enabled", "sync_binlog", "replica_parallel_workers"}
	without := func(name string) []string {
		return slices.DeleteFunc(slices.Clone(all), func(other string) bool { return other == name })
	}
	flushingBy := func(by Persister) func(s2, _ *Facts) { return func(s2, _ *Facts) { s2.Persisters["sync_binlog"] = by } }
	for name, test := range map[string]struct {
		change  func(s2, s3 *Facts)
		reset   []string
		plugins int
	}{
		"all have restarted":    {func(_, _ *Facts) {}, all, 2},
		"no drop-in":            {func(s2, _ *Facts) { s2.ReadDropIn, s2.LoadedTwice = false, nil }, nil, 0},
		"an earlier drop-in":    {func(s2, _ *Facts) { s2.Variables["relay_log_recovery"] = "OFF" }, nil, 2},
		"s3 needs the rows":     {func(_, s3 *Facts) { s3.LoadedTwice = nil }, all, 0},
		"s3 has never had rows": {func(_, s3 *Facts) { s3.Registered, s3.LoadedTwice = nil, nil }, all, 2},
		"another account":       {flushingBy(Persister{At: preparedAt}), without("sync_binlog"), 2},
		"before Lockstep":       {flushingBy(Persister{Admin: true, At: 1}), without("sync_binlog"), 2},
		"a monitor has set it":  {func(s2, _ *Facts) { s2.Persisters["rpl_semi_sync_replica_enabled"] = Persister{Monitor: true} }, all, 2},
		"the operator's timeout": {func(s2, _ *Facts) {
			s2.Persisted["replica_net_timeout"], s2.Variables["replica_net_timeout"] = "10", "10"
		}, without("replica_net_timeout"), 2},
		"the operator's appliers": {func(s2, _ *Facts) {
			s2.Persisted["replica_parallel_workers"], s2.Variables["replica_parallel_workers"] = "8", "8"
		}, without("replica_parallel_workers"), 2},
	} {
		c := restartedWithDropIns("9.7.0", strings.NewReplacer())
		test.change(&c.s[1], &c.s[2])
		require.ElementsMatch(t, test.reset, planned(t, c.withDigests(t), "RESET PERSIST IF EXISTS "), name)
		require.Len(t, planned(t, c, "DELETE FROM mysql.plugin WHERE name="), test.plugins, name)
	}
}

func TestDropInTakesOverTheOldPlugins(t *testing.T) {
	for _, version := range []string{"8.0.40", "8.4.0"} {
		c := restartedWithDropIns(version, strings.NewReplacer("source", "master", "replica", "slave")).withDigests(t)
		require.Contains(t, planned(t, c, "RESET PERSIST IF EXISTS "), "rpl_semi_sync_slave_enabled")
		require.Equal(t, []string{"'rpl_semi_sync_master'", "'rpl_semi_sync_slave'"}, planned(t, c, "DELETE FROM mysql.plugin WHERE name="))
	}
}

func TestNewDropInKeepsEditedAppliers(t *testing.T) {
	c := restartedWithDropIns("9.7.0", strings.NewReplacer())
	c.s[1].Persisted, c.s[1].Variables["replica_parallel_workers"] = nil, "4"
	plan, err := NewPlan(c.cfg, c.s, c.options)
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(plan.DropIns), "replica_parallel_workers = 4\n")
}

// planned returns the ends of the statements for s2 that have a prefix.
func planned(t *testing.T, c *scene, prefix string) (ends []string) {
	t.Helper()
	plan, err := NewPlan(c.cfg, c.s, c.options)
	require.NoError(t, err)
	for _, step := range plan.Steps {
		for _, a := range step.Actions {
			if end, ok := strings.CutPrefix(a.text, prefix); ok && step.Server == "s2" {
				ends = append(ends, strings.TrimSuffix(end, ";"))
			}
		}
	}
	return ends
}
