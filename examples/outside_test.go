package examples

import (
	"go/ast"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/samples"
)

// The compiler has checked these files inside the module. This test finds what only works there, and builds nothing.
func TestExamplesCompileOutsideTheModule(t *testing.T) {
	checked, problems := checkCopies(t, os.DirFS(".."))
	require.Empty(t, problems)
	require.Subset(t, checked, []string{"example_test.go", "monitor/example_test.go", "examples/embed/main.go", "examples/gorm/main.go"})
}

func TestWhatCannotBeCopiedIsFound(t *testing.T) {
	files := fstest.MapFS{}
	for name, source := range map[string]string{
		"a/good_test.go":          `package a_test; import "fmt"; func own() int { return 1 }; func Example() { fmt.Println(own()) }`,
		"a/helper_test.go":        `package a_test; import _ "m/internal/x"; func helper() int { return 1 }`,
		"a/borrows_test.go":       `package a_test; import "fmt"; func Example_b() { fmt.Println(helper()) }`,
		"a/imports_test.go":       `package a_test; import _ "m/a/internal"; func Example_i() {}`,
		"a/inside_test.go":        `package a; func Example_in() {}`,
		"a/internal/x_test.go":    `package internal; func Example() {}`,
		"examples/p/main.go":      `package main; import _ "m/internal/x"; func main() { other() }`,
		"examples/p/other.go":     `package main; func other() {}`,
		"examples/p/main_test.go": `package main; import _ "m/internal/x"`,
	} {
		files[name] = &fstest.MapFile{Data: []byte(source)}
	}
	_, problems := checkCopies(t, files)
	require.ElementsMatch(t, []string{
		"a/borrows_test.go uses helper from a/helper_test.go: declare it in the Example's file",
		`a/imports_test.go imports "m/a/internal": use a public package, such as monitor/monitortest`,
		"a/inside_test.go is inside the package: move its Examples to package a_test",
		`examples/p/main.go imports "m/internal/x": use a public package, such as monitor/monitortest`,
	}, problems)
}

// checkCopies checks the files that a user copies: those with an Example of a public package, and the programs in examples.
func checkCopies(t *testing.T, module fs.FS) (checked, problems []string) {
	t.Helper()
	positions := token.NewFileSet()
	packages, err := samples.Parse(module, positions)
	require.NoError(t, err)
	for _, files := range packages {
		for _, file := range files {
			name := positions.File(file.Pos()).Name()
			isTest := strings.HasSuffix(name, "_test.go")
			if isTest && !samples.HasExample(file) {
				continue
			}
			checked = append(checked, name)
			for _, spec := range file.Imports {
				if samples.IsInternal(samples.Path(spec)) {
					problems = append(problems, name+" imports "+spec.Path.Value+": use a public package, such as monitor/monitortest")
				}
			}
			switch {
			case !isTest:
			case !strings.HasSuffix(file.Name.Name, "_test"):
				problems = append(problems, name+" is inside the package: move its Examples to package "+file.Name.Name+"_test")
			default:
				problems = append(problems, borrowed(positions, file, files)...)
			}
		}
	}
	return checked, problems
}

// borrowed reports the names that a file takes from other files of its package.
func borrowed(positions *token.FileSet, file *ast.File, all []*ast.File) (problems []string) {
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	// Without an importer every import is an error, but the package's own names are still resolved.
	_, _ = (&types.Config{Error: func(error) {}}).Check("", positions, all, info)
	own := positions.File(file.Pos())
	for use, object := range info.Uses {
		if from := positions.File(object.Pos()); positions.File(use.Pos()) == own && from != nil && from != own {
			problems = append(problems, own.Name()+" uses "+use.Name+" from "+from.Name()+": declare it in the Example's file")
		}
	}
	return problems
}
