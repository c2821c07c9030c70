package sim

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestOpenFailures keeps the runs that still break an invariant; docs/design/guarantees.md explains each. When one
// no longer does, move its script up into testdata.
func TestOpenFailures(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/open/*.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		s := read(t, file)
		r := Run(s, false)
		require.NotNil(t, r.Violation, file)
		rule, _, _ := strings.Cut(s.Note, " ")
		require.Equal(t, rule, r.Violation.Rule, file)
	}
}
