package sim

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// incidental matches what any change of timing can alter in a violation: times, counts, GTIDs and the names of monitors.
var incidental = regexp.MustCompile(`\bm?\d[\w.-]*`)

// essence is a violation without its incidental parts. The rule, the wording, the servers and their settings remain.
func essence(violation string) string { return incidental.ReplaceAllString(violation, "#") }

// openScripts are the runs that still break an invariant, by name.
func openScripts(t *testing.T) map[string]Script {
	files, err := filepath.Glob("testdata/open/*.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	scripts := map[string]Script{}
	for _, file := range files {
		scripts[strings.TrimSuffix(filepath.Base(file), ".json")] = read(t, file)
	}
	return scripts
}

// TestOpenFailures replays those runs. When one no longer fails, move its script up into testdata.
func TestOpenFailures(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for name, s := range openScripts(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, d := runDiagnosed(s)
			require.NotNil(t, r.Violation, "the run no longer fails")
			require.Equal(t, essence(s.Note), essence(r.Violation.Error()), "another violation than in the note: %v", r.Violation)
			require.Empty(t, d.objection)
			require.Equal(t, []string{s.Cause}, d.names())

			calm := newCluster(s.Seed, s.Options, false)
			defer calm.end()
			calm.pass(30 * time.Second)
			require.NotNil(t, calm.check.published)
			same := calm.failure(d.first.rule, d.first.format, d.first.args)
			require.Empty(t, same.causes(), "the same message in a run without faults")
		})
	}
}

func TestOpenFailureMatchesOnlyItsOwnViolation(t *testing.T) {
	t.Parallel()
	const note = "L1 at 5m38s: s2 was not healed: s2 ro=true log=168 last=0-2-4 server:m2"
	require.Equal(t, essence(note), essence("L1 at 59.25s: s2 was not healed: s2 ro=true log=9 last=0-2-9 server:m1"))
	for was, is := range map[string]string{"L1": "L2", "was not healed": "has no vote", "s2": "s3", "ro=true": "ro=false"} {
		require.NotEqual(t, essence(note), essence(strings.ReplaceAll(note, was, is)), is)
	}
}

func TestEveryCauseHasAScriptAndARow(t *testing.T) {
	t.Parallel()
	var declared, scripted, documented []string
	for _, c := range causes {
		declared = append(declared, c.name)
	}
	for name, s := range openScripts(t) {
		require.NotEmpty(t, s.Reason, name)
		scripted = append(scripted, s.Cause)
	}
	slices.Sort(scripted)
	require.ElementsMatch(t, declared, slices.Compact(scripted), "scripts")

	page, err := os.ReadFile(guaranteesPage)
	require.NoError(t, err)
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\|").FindAllStringSubmatch(openSection.FindString(string(page)), -1) {
		documented = append(documented, row[1])
	}
	require.ElementsMatch(t, declared, documented, "rows")
}

// restartBesideDetached gives a healthy cluster the facts of that cause, and returns its violation.
func restartBesideDetached(c *cluster) (fail func()) {
	primary, detached := c.servers[0], c.servers[2]
	detached.detachForTrial()
	c.pass(time.Second)
	primary.readOnly, primary.started = true, c.w.now
	return func() { c.w.fail("L1", "%s offers no primary: %s", "m1", "it is read-only") }
}

func TestKnownCauseHidesNothingElse(t *testing.T) {
	t.Parallel()
	lostWrite := func(c *cluster) { c.check.writes = append(c.check.writes, &write{on: c.servers[1], acked: true}) }
	for name, tc := range map[string]struct {
		before, after func(*cluster)
		objection     string
	}{
		"only the cause": {},
		"a lost write":   {before: lostWrite, objection: "s1 lacks 0-0-0, which s2 has confirmed"},
		"a second writer without semi-sync": {
			before:    func(c *cluster) { c.servers[1].readOnly, c.servers[1].semi.primary = false, false },
			objection: "s2 can confirm writes beside s1",
		},
		"a second writer with a replica": {
			before: func(c *cluster) {
				s := c.servers[1]
				s.readOnly, s.semi.primary = false, true
				c.servers[0].links = []*source{{s: c.servers[0], from: s, connected: true, semi: true}}
			},
			objection: "s2 can confirm writes beside s1",
		},
		"a lost write under unsafe settings": {before: func(c *cluster) { lostWrite(c); c.opt.Lossy = true }},
		"a further violation": {
			after:     func(c *cluster) { c.w.fail("L1", "%s has no vote", "s2") },
			objection: "the run also breaks L1: s2 has no vote",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := scripted(t, asPrepared)
			d, fail := c.diagnose(), restartBesideDetached(c)
			for _, step := range []func(*cluster){tc.before, func(*cluster) { fail() }, tc.after} {
				if step != nil {
					step(c)
				}
			}
			require.NotNil(t, c.w.failed, "a known cause is still a violation")
			require.Equal(t, []string{"restart-beside-detached"}, d.names())
			require.Equal(t, tc.objection, d.objection)
		})
	}
}

func TestCauseCountsAgainstItsCeiling(t *testing.T) {
	t.Parallel()
	counts := newTally("test", func(e exemption) float64 { return e.installed })
	counts.runs = 1000
	known := causes[0]
	for seed := range allowedRuns(known.installed, counts.runs, counts.runs) {
		counts.addOpen(uint64(seed), known.name)
	}
	require.Empty(t, counts.report(io.Discard, counts.runs))
	counts.addOpen(0, known.name)
	require.Len(t, counts.report(io.Discard, counts.runs), 1)
}
