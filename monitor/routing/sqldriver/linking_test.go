package sqldriver

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

const module = "github.com/lockstep-ha/lockstep"

func goOutput(t *testing.T, args ...string) string {
	t.Helper()
	var problems strings.Builder
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Stderr = &problems
	out, err := cmd.Output()
	require.NoError(t, err, problems.String())
	return string(out)
}

// dependencies applies a template of go list to a package and to all that it imports.
func dependencies(t *testing.T, path, template string) []string {
	t.Helper()
	return slices.Compact(slices.Sorted(strings.FieldsSeq(goOutput(t, "list", "-deps", "-f", template, path))))
}

func TestLinkedModules(t *testing.T) {
	require.Equal(t, []string{
		"filippo.io/edwards25519", "github.com/go-sql-driver/mysql", module, "github.com/mattn/go-colorable",
		"github.com/mattn/go-isatty", "github.com/rs/zerolog", "golang.org/x/sync", "golang.org/x/sys", "golang.org/x/text",
	}, dependencies(t, ".", "{{with .Module}}{{.Path}}{{end}}"))
}

func TestConsumersOfAViewImportNoEngine(t *testing.T) {
	changesServers := []string{"monitor", "monitor/internal/act", "monitor/internal/heal", "monitor/internal/repair", "internal/wire"}
	engine := append([]string{"monitor/internal/watch", "internal/planning"}, changesServers...)
	for consumer, unwanted := range map[string][]string{
		"routing/sqldriver": changesServers, "routing": engine, "events": engine, "publish": engine,
	} {
		imported := dependencies(t, module+"/monitor/"+consumer, "{{.ImportPath}}")
		require.Contains(t, imported, module+"/monitor/internal/view", consumer)
		for _, path := range unwanted {
			require.NotContains(t, imported, module+"/"+path, consumer)
		}
	}
}

// An application's 'go mod tidy' also downloads what the tests of every imported package import.
func TestTestsOfImportedPackagesAddNoLibraryOfTheMonitor(t *testing.T) {
	own := dependencies(t, ".", `{{if and .Module .Module.Main}}{{.ImportPath}}{{end}}`)
	tests := goOutput(t, append([]string{"list", "-test", "-f", `{{if eq .Name "main"}}{{.ImportPath}} {{.Deps}}{{end}}`}, own...)...)
	require.Contains(t, tests, module+"/monitor/routing.test ")
	libraries := regexp.MustCompile(`github\.com/(go-mysql-org|pingcap|BurntSushi)/[\w-]+`)
	for line := range strings.Lines(tests) {
		test, imported, _ := strings.Cut(line, " ")
		require.Empty(t, libraries.FindString(imported), "%s imports it, perhaps through monitor: move that test to another package", test)
	}
}

// The watcher imports the planners' package for the failure detector and the choice of a successor. Only the linker can tell
// whether a planner or the interpreter of plans comes with those.
func TestDriverLinksNoOperation(t *testing.T) {
	suite.Extended(t)
	program := filepath.Join(t.TempDir(), "program")
	goOutput(t, "build", "-o", program, "./testdata/program")
	symbols := goOutput(t, "tool", "nm", program)
	require.Contains(t, symbols, "/internal/planning.ForecastSuccessor")
	operations := regexp.MustCompile(`(?m)/internal/planning\.(Plan[A-Z]\w+|newStep|sqlStep|\(\*\w+Planner\)\.plan|\(\*Run\)\.Advance)$`)
	require.Empty(t, operations.FindAllString(symbols, -1))
}
