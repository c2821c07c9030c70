package sqldriver

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// modules lists what a program that imports the driver links.
func modules(t *testing.T, tags string) []string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-tags", tags, "-f", "{{with .Module}}{{.Path}}{{end}}", ".").Output()
	require.NoError(t, err)
	return slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
}

func TestLinkedModules(t *testing.T) {
	require.Subset(t, []string{
		"filippo.io/edwards25519", "github.com/go-sql-driver/mysql", "github.com/lockstep-ha/lockstep",
		"github.com/mattn/go-colorable", "github.com/mattn/go-isatty", "github.com/rs/zerolog", "golang.org/x/sync", "golang.org/x/sys",
	}, modules(t, "lockstep_passive"))
	require.LessOrEqual(t, len(modules(t, "")), 23, "the others are go-mysql and its dependencies, which only healing needs")
}
