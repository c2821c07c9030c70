package docs

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/lockstep-ha/lockstep/internal/base/report"
)

var update = flag.Bool("update", false, "rewrite reference/codes.md")

const codesHead = "# Codes and log events\n\n" +
	"<!-- Generated from internal/base/report and log-events.yaml: go test ./docs -run TestCodesPage -update -->\n\n" +
	"Codes are stable; the text beside them is not. `lockstepctl explain`, `check` and `--dry-run` print each with its remedy.\n" +
	"Each code is listed once, although a fault can also be a blocker or a refusal.\n"

const (
	faultsIntro = "A fault is a problem for an operator to fix. Its code labels the metric `lockstep_faults`. " +
		"The second column gives its effect on clients and on the [readiness](../start/how-it-works.md#failover-readiness). " +
		"\"May block\" means that the readiness depends on whether a failover needs that server or setting."
	blockersIntro = "A blocker is a reason why the cluster is not [ready](../start/how-it-works.md#failover-readiness): " +
		"a refusal of the failover, a fault of a server that it needs, or one of these."
	refusalsIntro = "A refusal is a reason why an operation does not start. `--force` overrides those marked †, if the message says so. " +
		"Forcing a failover can lose transactions."
	eventsIntro = "Each log line names its event in `event`. The [events of hooks](hooks.md#events) are logged too. " +
		"Alert on the level `error`."
)

func TestCodesPage(t *testing.T) {
	const path = "reference/codes.md"
	page := codesHead +
		"\n## Faults\n\n" + faultsIntro + "\n" + codeTables(report.Faults, true) +
		"\n## Blockers\n\n" + blockersIntro + "\n" + codeTables(report.Blockers, false) +
		"\n## Refusals\n\n" + refusalsIntro + "\n" + codeTables(report.Refusals, false) +
		"\n## Log events\n\n" + eventsIntro + "\n" + eventTables(readEvents(t))
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(page), 0o644))
	}
	require.Equal(t, page, read(t, path), "edit the catalog or reference/log-events.yaml, and run this test with -update")
}

// eventGroup is one table in reference/log-events.yaml.
type eventGroup struct {
	Title   string
	Entries []struct {
		Names   []string
		Meaning string
	}
}

func readEvents(t *testing.T) []eventGroup {
	t.Helper()
	decoder := yaml.NewDecoder(strings.NewReader(read(t, "reference/log-events.yaml")))
	decoder.KnownFields(true)
	var groups []eventGroup
	require.NoError(t, decoder.Decode(&groups))
	return groups
}

// listed returns the names on the page, and checks that each has exactly one meaning.
func listed(t *testing.T) (codes, events map[string]bool) {
	t.Helper()
	codes, events = map[string]bool{}, map[string]bool{}
	add := func(to map[string]bool, meaning string, names ...string) {
		require.NotEmpty(t, meaning, "%v", names)
		for _, name := range names {
			require.False(t, to[name], "%s is listed twice", name)
			to[name] = true
		}
	}
	for _, group := range slices.Concat(report.Faults, report.Blockers, report.Refusals) {
		for _, e := range group.Entries {
			add(codes, e.Doc, e.Code)
		}
	}
	for _, group := range readEvents(t) {
		for _, e := range group.Entries {
			add(events, e.Meaning, e.Names...)
		}
	}
	return codes, events
}

var (
	effectWords = map[report.Effect]string{
		report.StopsWrites: "Stops writes. ", report.BarsClients: "Bars new clients. ", report.KeepsOut: "Replica unusable. ",
	}
	bearingWords = map[report.Bearing]string{
		report.Harmless: "Still ready", report.MayBlock: "May block", report.MayBeUnverifiable: "Readiness may be unknown",
		report.Unverifiable: "Readiness unknown", report.Blocks: "Not ready", report.BlocksOnReplica: "Not ready, if on a replica",
		report.Gate: "Not ready", report.LosesCommits: "A failover can lose commits",
	}
)

func codeTables(groups []report.Group, withEffects bool) string {
	head := "| Code | Meaning and remedy |\n|---|---|"
	if withEffects {
		head = "| Code | Effect | Meaning and remedy |\n|---|---|---|"
	}
	var b strings.Builder
	for _, group := range groups {
		fmt.Fprintf(&b, "\n### %s\n\n%s\n", group.Title, head)
		for _, e := range group.Entries {
			fmt.Fprintf(&b, "| <a id=%q></a>`%[1]s`", e.Code)
			if report.Is(e.Code, report.Forcible) {
				b.WriteString(" †")
			}
			if report.Is(e.Code, report.Notice) && e.Verdict != report.Harmless { // it blocks only when its time has come
				e.Verdict = report.MayBlock
			}
			if withEffects {
				b.WriteString(" | " + effectWords[e.Effect] + bearingWords[e.Verdict])
			}
			fmt.Fprintf(&b, " | %s |\n", e.Doc)
		}
	}
	return b.String()
}

func eventTables(groups []eventGroup) string {
	var b strings.Builder
	for _, group := range groups {
		fmt.Fprintf(&b, "\n### %s\n\n| Event | Meaning |\n|---|---|\n", group.Title)
		for _, e := range group.Entries {
			var names []string
			for _, name := range e.Names {
				names = append(names, fmt.Sprintf("<a id=%q></a>`%s`", "event-"+name, name))
			}
			fmt.Fprintf(&b, "| %s | %s |\n", strings.Join(names, ", "), e.Meaning)
		}
	}
	return b.String()
}
