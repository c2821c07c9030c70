package check

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/tables"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestHealingAdvice(t *testing.T) {
	for want, change := range map[string]func(*operation.Policy, *healingFacts){
		"":                      func(*operation.Policy, *healingFacts) {},
		"auto_flashback is off": func(p *operation.Policy, _ *healingFacts) { p.AutoFlashback = false },
		"binlog_format=MIXED":   func(_ *operation.Policy, s *healingFacts) { s.Variables["binlog_format"] = "MIXED" },
		"SELECT, BINLOG REPLAY": func(_ *operation.Policy, s *healingFacts) { s.grants = nil },
		"lockstepctl flashback": func(_ *operation.Policy, s *healingFacts) { s.SemiSync.PrimaryOn = false },
	} {
		p, s := operation.Policy{AutoFlashback: true}, healingFacts{grants: [][]*string{{new("GRANT ALL PRIVILEGES ON *.* TO `m`@`%`")}}}
		s.Variables = map[string]string{"binlog_format": "ROW", "binlog_row_image": "FULL"}
		s.SemiSync = topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1000 * time.Hour, WaitPoint: "AFTER_SYNC", WaitNoReplica: true}
		change(&p, &s)
		got := strings.Join(adviseHealing(p, []healingFacts{s}), "")
		require.Contains(t, got, want)
		require.Equal(t, want == "", got == "")
	}
}

func TestCrashAdvice(t *testing.T) {
	const mariaDB, mySQL = "10.6.21-MariaDB", "8.0.36"
	for _, tc := range []struct {
		version string
		change  func(*operation.Policy, *healingFacts)
		want    string
	}{
		{mariaDB, func(_ *operation.Policy, s *healingFacts) { s.Durability.Truncates = topology.Yes }, ""},
		{mariaDB, func(p *operation.Policy, _ *healingFacts) { p.AutoRebuild = true }, "without init_rpl_role"},
		{"10.5.23-MariaDB", func(*operation.Policy, *healingFacts) {}, "MariaDB 10.5 keeps them"},
		{mySQL, func(*operation.Policy, *healingFacts) {}, ""},
		{mySQL, func(p *operation.Policy, _ *healingFacts) { p.AutoFlashback = false }, "auto_flashback is off"},
		{mySQL, func(p *operation.Policy, _ *healingFacts) { p.AutoFlashback, p.AutoRebuild = false, true }, ""},
		{mySQL, func(_ *operation.Policy, s *healingFacts) { s.Variables["binlog_format"] = "MIXED" }, "binlog_format=MIXED"},
		{mySQL, func(_ *operation.Policy, s *healingFacts) { s.Durability.SyncBinlog = topology.No }, "needs sync_binlog=1"},
		{mySQL, func(_ *operation.Policy, s *healingFacts) { s.SemiSync.PrimaryOn = false }, "clients were told"},
		{mariaDB, func(p *operation.Policy, s *healingFacts) { s.SemiSync.PrimaryOn, p.AutoRebuild = false, true }, ""},
	} {
		p, a := operation.Policy{AutoFlashback: true}, healingFacts{grants: [][]*string{{new("GRANT ALL PRIVILEGES ON *.* TO `m`@`%`")}}}
		a.Version, a.Flavor = topology.ParseVersion(tc.version)
		a.Variables = map[string]string{"binlog_format": "ROW", "binlog_row_image": "FULL"}
		a.SemiSync = topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1000 * time.Hour, WaitPoint: "AFTER_SYNC", WaitNoReplica: true}
		a.Durability = topology.Durability{SyncBinlog: topology.Yes, FlushLog: topology.FlushAtPrepare, Truncates: topology.No}
		tc.change(&p, &a)
		b := a
		a.Name, b.Name = "a", "b"
		notes := adviseCrash(p, []healingFacts{a, b})
		if tc.want == "" {
			require.Empty(t, notes)
			continue
		}
		require.Len(t, notes, 1, tc.want)
		require.Contains(t, notes[0], "if a or b crashes")
		require.Contains(t, notes[0], tc.want)
	}
}

func TestTableAdvice(t *testing.T) {
	search := []string{"app.search (MyISAM)"}
	found := tables.Obstacles{Irreversible: search, Unclonable: search, Cascading: slices.Repeat([]string{"app.parent"}, 23)}
	p := operation.Policy{AutoFlashback: true, AutoRebuild: true}
	require.Empty(t, adviseTables(p, tables.Obstacles{}))

	notes := adviseTables(p, found)
	require.Len(t, notes, 3)
	require.Contains(t, notes[0], "app.search (MyISAM); if it is refused after a failover, an operator has to")
	require.Contains(t, notes[1], "app.parent, and 3 more")
	require.Contains(t, notes[2], "would leave these tables empty: app.search (MyISAM)")

	p.RebuildCommand = []string{"copy"}
	notes = adviseTables(p, found)
	require.Len(t, notes, 2)
	require.Contains(t, notes[0], "is rebuilt instead")

	p.AutoFlashback = false
	require.Empty(t, adviseTables(p, found))
}

func TestTagAdvice(t *testing.T) {
	for version, notes := range map[string]int{"8.0.45": 0, "8.4.3": 1, "11.8.2-MariaDB": 0} {
		var s healingFacts
		s.Version, s.Flavor = topology.ParseVersion(version)
		require.Len(t, adviseTags(operation.Policy{AutoFlashback: true}, []healingFacts{s}), notes, version)
		require.Empty(t, adviseTags(operation.Policy{}, []healingFacts{s}))
	}
}
