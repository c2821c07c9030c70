package examples

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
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
	for _, files := range parseCandidates(t, module, positions) {
		for _, file := range files {
			name := positions.File(file.Pos()).Name()
			isTest := strings.HasSuffix(name, "_test.go")
			if isTest && !slices.ContainsFunc(file.Decls, isExample) {
				continue
			}
			checked = append(checked, name)
			for _, spec := range file.Imports {
				if slices.Contains(strings.Split(strings.Trim(spec.Path.Value, `"`), "/"), "internal") {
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

// parseCandidates parses the public packages' tests and the programs in examples, and groups the files by package.
func parseCandidates(t *testing.T, module fs.FS, positions *token.FileSet) map[string][]*ast.File {
	t.Helper()
	packages := map[string][]*ast.File{}
	require.NoError(t, fs.WalkDir(module, ".", func(name string, entry fs.DirEntry, err error) error {
		switch base := path.Base(name); {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (base == "internal" || base == "testdata" || base[0] == '.'):
			return fs.SkipDir
		case strings.HasSuffix(name, "_test.go"), strings.HasPrefix(name, "examples/") && strings.HasSuffix(name, ".go"):
			source, err := fs.ReadFile(module, name)
			require.NoError(t, err)
			file, err := parser.ParseFile(positions, name, source, parser.SkipObjectResolution)
			require.NoError(t, err)
			key := path.Dir(name) + " " + file.Name.Name
			packages[key] = append(packages[key], file)
		}
		return nil
	}))
	return packages
}

func isExample(d ast.Decl) bool {
	f, ok := d.(*ast.FuncDecl)
	return ok && f.Recv == nil && strings.HasPrefix(f.Name.Name, "Example")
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
