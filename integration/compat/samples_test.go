package compat

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/samples"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// TestReleasedSamplesCompile type-checks the latest release's examples, Example functions and snippets against the working tree.
func TestReleasedSamplesCompile(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	root := latestRelease().source(t)
	shown := readShownCode(t, root)
	fragments := shown.parseFragments(t)
	require.NotEmpty(t, fragments)
	require.Subset(t, slices.Collect(maps.Keys(shown.programs)),
		[]string{"example_test.go", "monitor/example_test.go", "examples/gorm/main.go", "examples/service/serve_test.go"})

	// An example with a go.mod has dependencies that the main module lacks.
	modules := map[string][][]*ast.File{}
	for key, files := range shown.packages {
		dir, _, _ := strings.Cut(key, " ")
		if _, err := os.Stat(filepath.Join(root, dir, "go.mod")); err != nil {
			dir = "."
		}
		modules[dir] = append(modules[dir], files)
	}
	for _, fragment := range fragments {
		modules["."] = append(modules["."], []*ast.File{fragment})
	}

	var problems []string
	for dir, packages := range modules {
		compiled := compile(t, filepath.Join(workingTree, dir), imports(slices.Concat(packages...)))
		for _, files := range packages {
			isFragment := slices.Contains(fragments, files[0])
			config := types.Config{Importer: compiled, Error: func(err error) {
				if !isFragment || !isOmission(err) {
					problems = append(problems, strings.Join(strings.Fields(err.Error()), " "))
				}
			}}
			_, _ = config.Check("sample", shown.positions, files, nil) // config.Error gets every error
		}
	}
	t.Logf("checked %d files, and %d snippets that quote none of them", len(shown.programs), len(fragments))
	slices.Sort(problems)
	requireListed(t, problems)
}

func imports(files []*ast.File) (paths []string) {
	for _, file := range files {
		for _, spec := range file.Imports {
			paths = append(paths, samples.Path(spec))
		}
	}
	return paths
}

// fragmentFile puts a snippet into a function, with the imports and the variables that the manual takes for granted.
const fragmentFile = `package fragment
import ("context"; "database/sql"; "time"; "github.com/go-sql-driver/mysql")
%s
var (ctx context.Context; r *routing.Router; m *monitor.Monitor)
func _() error {
//line %s:%d%s
	return nil
}`

// parseFragments returns a file for each snippet that is not a quotation from a program, and so is not compiled with the program.
func (s shownCode) parseFragments(t *testing.T) (files []*ast.File) {
	t.Helper()
	programs := samples.Unindent(strings.Join(slices.Collect(maps.Values(s.programs)), "\n"))
	importLine := regexp.MustCompile(`(?m)^import .*`)
	for name, page := range s.pages {
		for _, snippet := range samples.Snippets(page) {
			if strings.Contains(programs, snippet) {
				continue
			}
			header := importLine.FindAllString(snippet, -1)
			for _, path := range s.listed {
				header = append(header, fmt.Sprintf("import %q", path))
			}
			body := strings.ReplaceAll(importLine.ReplaceAllString(snippet, ""), "…", `panic("left out")`)
			before, _, _ := strings.Cut(page, snippet)
			source := fmt.Sprintf(fragmentFile, strings.Join(header, "\n"), name, strings.Count(before, "\n")+2, body)
			file, err := parser.ParseFile(s.positions, "", source, parser.SkipObjectResolution)
			require.NoError(t, err)
			files = append(files, file)
		}
	}
	return files
}

// omissions are the errors of any fragment: it uses the reader's own variables and libraries, and does not use all its results.
var omissions = regexp.MustCompile(`^undefined: [a-z]\w*$|^declared and not used|imported and not used$`)

func isOmission(err error) bool {
	typeError, ok := errors.AsType[types.Error](err)
	return ok && omissions.MatchString(typeError.Msg)
}
