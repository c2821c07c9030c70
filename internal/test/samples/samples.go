// Package samples finds the Go code that users copy: the manual's snippets, the programs in examples, and the Example functions.
package samples

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

var goBlock = regexp.MustCompile("(?s)```go(\n.*?)```")

// Snippets returns the blocks of Go in a Markdown text. Each begins and ends with a newline.
func Snippets(markdown string) (snippets []string) {
	for _, m := range goBlock.FindAllStringSubmatch(markdown, -1) {
		snippets = append(snippets, m[1])
	}
	return snippets
}

// Unindent returns a program with the bodies of its functions as a snippet quotes them.
func Unindent(program string) string { return strings.ReplaceAll(program, "\n\t", "\n") }

// Parse parses the public packages' tests and the programs in examples, and groups the files by package.
func Parse(module fs.FS, positions *token.FileSet) (map[string][]*ast.File, error) {
	packages := map[string][]*ast.File{}
	err := fs.WalkDir(module, ".", func(name string, entry fs.DirEntry, err error) error {
		switch base := path.Base(name); {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (base == "internal" || base == "testdata" || base[0] == '.'):
			return fs.SkipDir
		case strings.HasSuffix(name, "_test.go"), strings.HasPrefix(name, "examples/") && strings.HasSuffix(name, ".go"):
			source, err := fs.ReadFile(module, name)
			if err != nil {
				return err
			}
			file, err := parser.ParseFile(positions, name, source, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			key := path.Dir(name) + " " + file.Name.Name
			packages[key] = append(packages[key], file)
		}
		return nil
	})
	return packages, err
}

// HasExample reports whether a file declares an Example function.
func HasExample(file *ast.File) bool {
	return slices.ContainsFunc(file.Decls, func(d ast.Decl) bool {
		f, ok := d.(*ast.FuncDecl)
		return ok && f.Recv == nil && strings.HasPrefix(f.Name.Name, "Example")
	})
}

// Path returns the path of an import, without its quotes.
func Path(spec *ast.ImportSpec) string { return strings.Trim(spec.Path.Value, `"`) }

// IsInternal reports whether other modules cannot import a package.
func IsInternal(importPath string) bool {
	return slices.Contains(strings.Split(importPath, "/"), "internal")
}
