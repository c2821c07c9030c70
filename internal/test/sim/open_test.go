package sim

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// incidental matches what any change of timing can alter in a violation: times, counts, GTIDs and the names of monitors.
var incidental = regexp.MustCompile(`\bm?\d[\w.-]*`)

// essence is a violation without its incidental parts. The rule, the wording, the servers and their settings remain.
func essence(violation string) string { return incidental.ReplaceAllString(violation, "#") }

// TestOpenFailures keeps the runs that still break an invariant; docs/design/guarantees.md explains each. When one
// no longer does, move its script up into testdata.
func TestOpenFailures(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	files, err := filepath.Glob("testdata/open/*.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".json"), func(t *testing.T) {
			t.Parallel()
			s := read(t, file)
			r := Run(s, false)
			require.NotNil(t, r.Violation, "the run no longer fails")
			require.Equal(t, essence(s.Note), essence(r.Violation.Error()), "another violation than in the note: %v", r.Violation)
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
