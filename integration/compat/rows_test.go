package compat

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// TestStoredNames reads the source, because many rows and fields exist only for a moment or after a crash.
func TestStoredNames(t *testing.T) { storedSince(t, "0.6.0", compareStoredNames) }

func compareStoredNames(t *testing.T, p pair) {
	source := func(tree binaries.Tree) string {
		return output(t, "grep", "-rh", "--include=*.go", "--exclude=*_test.go", "", filepath.Join(tree.Root, "monitor/internal"),
			filepath.Join(tree.Root, "internal/base"), filepath.Join(tree.Root, "internal/app/onboard"))
	}
	released, current := source(p.released), source(p.current)

	rows := func(source string) surface {
		s := surface{}
		names := captures(`\.register\(st, "([^"]+)"`, source)
		for _, constant := range captures(`\.register\(st, (?:\w+\.)?(\w+),`, source) {
			names = append(names, captures(`\b`+constant+` += "([^"]+)"`, linesWith(constant, source))...)
		}
		for _, name := range names {
			s.add(name)
		}
		return s
	}
	releasedRows := rows(released)
	require.Empty(t, releasedRows.lostIn(t, rows(current), "switchover"), "rows that the working tree does not read")

	// A type may get another name or package, so any struct with all the fields will do.
	documents := func(source string) (fields [][]string) {
		for _, body := range captures(`(?ms)\ntype [^\n]* struct \{\n(.*?)^\}`, source) {
			fields = append(fields, captures("`json:\"(\\w+)", body))
		}
		return fields
	}
	before, now := documents(released), documents(current)
	require.Contains(t, slices.Concat(before...), "receive_only")
	if p.since("0.8.0") {
		for _, name := range []string{"by hand", "restarting ", "strict mode off"} {
			require.Contains(t, releasedRows, name)
		}
		require.Subset(t, slices.Concat(before...), []string{"settled", "change", "age_ms", "unverified", "displaced"})
	}
	if p.since("0.9.0") {
		for _, name := range []string{"incident", "runs", "disabled events", "errant"} {
			require.Contains(t, releasedRows, name)
		}
		require.Subset(t, slices.Concat(before...), []string{"told", "happened", "start_time", "started_ms", "newest", "disabled",
			"patience_seconds", "lingering"})
	}
	if p.since("0.11.0") {
		for _, name := range []string{"asynchronous", "spare monitors", "writable starts", "errant changes"} {
			require.Contains(t, releasedRows, name)
		}
		require.Subset(t, slices.Concat(before...), []string{"had", "verification", "checks", "drain_expected", "has_password", "prompt"})
	}
	for _, fields := range before {
		hasAll := func(other []string) bool {
			return !slices.ContainsFunc(fields, func(field string) bool { return !slices.Contains(other, field) })
		}
		if !slices.ContainsFunc(now, hasAll) {
			t.Errorf("no document has these released fields any more: %s", fields)
		}
	}
}

// linesWith narrows a search. Under the race detector, a pattern without a literal prefix needs about a second for the whole source.
func linesWith(word, text string) string {
	var found strings.Builder
	for line := range strings.Lines(text) {
		if strings.Contains(line, word) {
			found.WriteString(line)
		}
	}
	return found.String()
}

// TestRowsOfAKilledMonitor starts each version on the rows that 0.7.0 leaves if it dies at the worst moment. The test writes
// them, and the release's own run shows that they are right.
func TestRowsOfAKilledMonitor(t *testing.T) { storedSince(t, "0.7.0", cleanUpAfterKill) }

func cleanUpAfterKill(t *testing.T, p pair) {
	c, config := newCluster(t, p.released)
	s1, s2 := c.Servers[0], c.Servers[1]
	if s1.MySQL() {
		t.Skip("MySQL has no speed limit")
	}
	first := p.released.Start(t, config)
	awaitRow(t, "primary", `"s1"`, c.Servers...)
	first.Stop()
	table := statetable.Table{Schema: "lockstep", Cluster: s1.MustQuery(t, "SELECT cluster FROM lockstep.state WHERE name='primary'")}

	for i, tree := range []binaries.Tree{p.released, p.current} {
		now := time.Now().UTC()
		id := now.Format("20060102T150405") + "-killed-"
		for name, value := range map[string]string{
			"speed limits": `{"s2":9000}`,
			"switchover": fmt.Sprintf(`{"from":"s1","to":"s2","ended":true,"unlisted":{"id":%q,"kind":"switchover","from":"s1","to":"s2",`+
				`"monitor":"killed","started_at":%[2]q,"ended_at":%[2]q,"outcome":"abandoned"}}`, id+"1", now.Format(time.RFC3339)),
			"events": fmt.Sprintf(`{"intent":{"origin":{"id":%q,"kind":"failover","monitor":"killed"},`+
				`"stage":"planned","from":"s1","to":"s2","seals":true}}`, id+"2"),
		} {
			row := statetable.Row{Name: name, Value: value, Version: 100 << i, Writer: "killed"}
			for _, s := range c.Servers {
				s.MustExec(t, "SET STATEMENT sql_log_bin=0 FOR "+table.Upsert(row))
			}
		}
		s1.MustExec(t, "SET GLOBAL read_only=1")
		s2.MustExec(t, "SET GLOBAL read_binlog_speed_limit=507")

		d := tree.Start(t, config)
		awaitValue(t, s1, "SELECT @@read_only", "0")
		awaitValue(t, s2, "SELECT @@read_binlog_speed_limit", "9000")
		suite.Eventually(t, func(t testing.TB) bool {
			require.Contains(t, output(t, tree.Ctl(), "history", "-o", "json", "--server", d.URL, "--timeout", "1m"), id+"1")
			return true
		}, time.Minute, 200*time.Millisecond, "the history lists the withdrawn switchover")
		d.Stop()
	}
}
