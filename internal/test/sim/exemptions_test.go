package sim

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const guaranteesPage = "../../../docs/design/guarantees.md"

// openSection is the part of that page that lists the causes.
var openSection = regexp.MustCompile(`(?s)### Open failures.*?\n## `)

// tally counts the exemptions that the runs of one kind of cluster have needed, and the open failures that they have met.
type tally struct {
	kind    string
	ceiling func(exemption) float64
	runs    int
	seeds   map[string][]uint64
	// lost counts confirmed writes by what excused their loss, and lostIn has the seeds.
	lost   map[string]int
	lostIn map[string][]uint64
}

func newTally(kind string, ceiling func(exemption) float64) *tally {
	return &tally{kind: kind, ceiling: ceiling, seeds: map[string][]uint64{}, lost: map[string]int{}, lostIn: map[string][]uint64{}}
}

func (t *tally) add(seed uint64, s Stats) {
	t.runs++
	for cause, n := range s.Lost {
		t.lost[cause] += n
		t.lostIn[cause] = append(t.lostIn[cause], seed)
	}
	for name := range s.Exempt {
		t.seeds[name] = append(t.seeds[name], seed)
	}
}

func (t *tally) addOpen(seed uint64, names ...string) {
	for _, name := range names {
		key := exemption{rule: openRule, name: name}.String()
		t.seeds[key] = append(t.seeds[key], seed)
	}
}

// report prints the counts, and returns those that their ceilings do not allow in a sweep of so many seeds.
func (t *tally) report(w io.Writer, swept int) (exceeded []string) {
	fmt.Fprintf(w, "exemptions and open failures in %d runs of %s clusters (see docs/design/guarantees.md):\n", t.runs, t.kind)
	limited := slices.Clone(exemptions)
	for _, c := range causes {
		limited = append(limited, c.exemption)
	}
	for _, e := range limited {
		seeds, ceiling := t.seeds[e.String()], t.ceiling(e)
		if len(seeds) > 0 {
			fmt.Fprintf(w, "%8d  %-24s seeds %v\n", len(seeds), e, seeds[:min(len(seeds), 3)])
		}
		if allowed := allowedRuns(ceiling, t.runs, swept); len(seeds) > allowed {
			exceeded = append(exceeded, fmt.Sprintf("%s: needed by %d of %d %s clusters, and its ceiling of %g%% allows %d",
				e, len(seeds), t.runs, t.kind, ceiling, allowed))
		}
	}
	fmt.Fprintf(w, "confirmed writes that the last primary lacks in those runs, by their exemption:\n")
	for _, cause := range slices.Sorted(maps.Keys(t.lost)) {
		seeds := t.lostIn[cause]
		fmt.Fprintf(w, "%8d  %-24s in %d runs, seeds %v\n", t.lost[cause], cause, len(seeds), seeds[:min(len(seeds), 3)])
	}
	return exceeded
}

// TestDocsMatchChecker: docs/design/guarantees.md lists exactly the checker's invariants and exemptions.
func TestDocsMatchChecker(t *testing.T) {
	t.Parallel()
	find := func(pattern string, files ...string) (found []string) {
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(openSection.ReplaceAllString(string(text), ""), -1) {
				found = append(found, strings.Join(m[1:], " "))
			}
		}
		require.NotEmpty(t, found, pattern)
		slices.Sort(found)
		return slices.Compact(found)
	}
	sources, err := filepath.Glob("*.go")
	require.NoError(t, err)
	require.Equal(t, find(`\.fail\("([A-Z]\d)"`, sources...), find(`(?m)^\| \*\*([A-Z]\d)\*\* \|`, guaranteesPage), "invariants")

	var declared, documented []string
	for _, e := range exemptions {
		declared = append(declared, e.String())
	}
	for _, row := range find("(?m)^\\| `([a-z-]+)` \\| ([A-Z]\\d(?:, [A-Z]\\d)*) \\|", guaranteesPage) {
		name, rules, _ := strings.Cut(row, " ")
		for rule := range strings.SplitSeq(rules, ", ") {
			documented = append(documented, rule+" "+name)
		}
	}
	require.ElementsMatch(t, declared, documented, "exemptions")

	unprepared := find(`(?s)### Only on clusters that are not prepared(.*?)###`, guaranteesPage)[0]
	for _, e := range exemptions {
		require.Equal(t, e.unprepared, strings.Contains(unprepared, "| `"+e.name+"` |"), e.String())
	}
}
