package compat

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/samples"
)

const (
	module      = "github.com/lockstep-ha/lockstep"
	workingTree = "../.."
)

// shownCode is what a release shows to the authors of Go programs.
type shownCode struct {
	// listed are the import paths in doc.go.
	listed []string
	// pages are the texts of the user manual, and programs those of the samples, by file name.
	pages, programs map[string]string
	// packages are the parsed programs, by directory and package name.
	packages  map[string][]*ast.File
	positions *token.FileSet
}

func readShownCode(t *testing.T, root string) shownCode {
	t.Helper()
	shown := shownCode{
		listed:    captures(`\[(`+regexp.QuoteMeta(module)+`/[\w/]+)\]`, readFile(t, root, "doc.go")),
		pages:     map[string]string{"README.md": readFile(t, root, "README.md")},
		programs:  map[string]string{},
		packages:  map[string][]*ast.File{},
		positions: token.NewFileSet(),
	}
	require.Contains(t, shown.listed, module+"/monitor")
	require.NoError(t, fs.WalkDir(os.DirFS(root), "docs", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".md" && !strings.HasPrefix(name, "docs/contributing/") {
			shown.pages[name] = readFile(t, root, name)
		}
		return err
	}))
	candidates, err := samples.Parse(os.DirFS(root), shown.positions)
	require.NoError(t, err)
	for key, files := range candidates {
		for _, file := range files {
			if name := shown.positions.File(file.Pos()).Name(); shown.isSample(path.Dir(name), file) {
				shown.programs[name] = readFile(t, root, name)
				shown.packages[key] = append(shown.packages[key], file)
			}
		}
	}
	return shown
}

// isSample holds for the Examples of the listed packages, and for the files in examples that another module could compile.
func (s shownCode) isSample(dir string, file *ast.File) bool {
	if strings.HasPrefix(dir, "examples/") {
		return !slices.ContainsFunc(file.Imports, func(spec *ast.ImportSpec) bool { return samples.IsInternal(samples.Path(spec)) })
	}
	return samples.HasExample(file) && (dir == "." || slices.Contains(s.listed, path.Join(module, dir)))
}

// promised returns the names of the listed packages, and those that a page or a sample spells as PACKAGE.Name.
func (s shownCode) promised(public []*types.Package) (names []types.Object) {
	spelled := map[string]bool{}
	for _, texts := range []map[string]string{s.pages, s.programs} {
		for _, text := range texts {
			for _, name := range captures(`(\w+\.[A-Z]\w*)`, text) {
				spelled[name] = true
			}
		}
	}
	for _, p := range public {
		for _, name := range p.Scope().Names() {
			if token.IsExported(name) && (slices.Contains(s.listed, p.Path()) || spelled[p.Name()+"."+name]) {
				names = append(names, p.Scope().Lookup(name))
			}
		}
	}
	return names
}

// publicPackages returns the import paths of the library's packages.
func publicPackages(t *testing.T, root string) []string {
	t.Helper()
	all := output(t, "go", "-C", root, "list", "-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "./...")
	return slices.DeleteFunc(strings.Fields(all), regexp.MustCompile(`/(internal|integration|deploy)(/|$)`).MatchString)
}

// compile returns an importer of some packages, as the module in dir builds them. It fails only to import those that are missing.
func compile(t *testing.T, dir string, paths []string) types.Importer {
	t.Helper()
	const format = "{{.ImportPath}}\t{{.Export}}\t{{printf \"%q\" (print .Error .DepsErrors)}}"
	type result struct{ file, errors string }
	results := map[string]result{}
	for line := range strings.Lines(output(t, "go", append([]string{"-C", dir, "list", "-e", "-export", "-f", format}, paths...)...)) {
		columns := strings.Split(strings.TrimSpace(line), "\t")
		results[columns[0]] = result{columns[1], columns[2]}
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		if results[path].file == "" {
			return nil, fmt.Errorf("compile %s: %s", path, results[path].errors)
		}
		return os.Open(results[path].file)
	})
}
