package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	snakeCase = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)
	codeName  = regexp.MustCompile(`^[cC]ode([A-Z]|$)`)
	eventName = regexp.MustCompile(`^[eE]vent$`)
)

// The catalog has an entry for every fault, blocker and refusal in the source, and for no other.
func TestCodesAreListed(t *testing.T) {
	t.Parallel()
	found := map[string]bool{}
	for dir, files := range productPackages(t) {
		// The codes of HTTP errors are in api.md.
		if dir != "monitor/api" {
			maps.Copy(found, literalsNamed(files, codeName, "Fault", "Blocker", "Refusal"))
		}
	}
	codes, _ := listed(t)
	requireSame(t, found, codes)
}

// The catalog has an entry for every log event in the source, and for no other. Those of hooks are in hooks.md.
func TestLogEventsAreListed(t *testing.T) {
	t.Parallel()
	// These names are put together at run time.
	found := map[string]bool{"haproxy_set": true, "haproxy_failed": true, "proxysql_set": true, "proxysql_failed": true}
	for _, files := range productPackages(t) {
		maps.Copy(found, literalsNamed(files, eventName))
	}
	_, events := listed(t)
	requireSame(t, found, events)
}

func requireSame(t *testing.T, source, page map[string]bool) {
	t.Helper()
	without := func(a, b map[string]bool) []string {
		return slices.DeleteFunc(slices.Sorted(maps.Keys(a)), func(name string) bool { return b[name] })
	}
	missing, stale := without(source, page), without(page, source)
	require.Empty(t, slices.Concat(missing, stale), "the catalog or log-events.yaml lacks %v, and the source lacks %v", missing, stale)
}

// productPackages parses the source without tests, their tools and the rows of the catalog, by directory.
func productPackages(t *testing.T) map[string][]*ast.File {
	t.Helper()
	out := map[string][]*ast.File{}
	notProduct := regexp.MustCompile(`^(integration|examples|deploy|internal/test)\b|_test\.go$|/report/catalog_`)
	eachFile(t, []string{".go"}, func(path, text string) {
		path = strings.TrimPrefix(filepath.ToSlash(path), "../")
		if notProduct.MatchString(path) {
			return
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
		require.NoError(t, err)
		dir := filepath.ToSlash(filepath.Dir(path))
		out[dir] = append(out[dir], file)
	})
	return out
}

// literalsNamed returns the strings that a package gives to a constant, variable, field, parameter or log field
// of that name, or as the first field to one of the types.
func literalsNamed(files []*ast.File, name *regexp.Regexp, types ...string) map[string]bool {
	out := map[string]bool{}
	give := func(to string, value ast.Expr) {
		if s := literal(value); name.MatchString(to) && snakeCase.MatchString(s) {
			out[s] = true
		}
	}
	params := parameters(files)
	inspect(files, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.ValueSpec:
			for i, value := range n.Values {
				give(n.Names[i].Name, value)
			}
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				give(lastName(n.Lhs[i]), value)
			}
		case *ast.KeyValueExpr:
			give(lastName(n.Key), n.Value)
		case *ast.CallExpr:
			if lastName(n.Fun) == "Str" && len(n.Args) == 2 {
				give(literal(n.Args[0]), n.Args[1])
			}
			for _, names := range params[lastName(n.Fun)] {
				for i := range min(len(names), len(n.Args)) {
					give(names[i], n.Args[i])
				}
			}
		case *ast.CompositeLit:
			if len(n.Elts) > 0 && slices.Contains(types, lastName(n.Type)) {
				give("code", n.Elts[0])
			}
		}
	})
	return out
}

// parameters returns the parameter names of all functions, methods and named closures, by their name.
func parameters(files []*ast.File) map[string][][]string {
	out := map[string][][]string{}
	add := func(function string, signature *ast.FuncType) {
		var names []string
		for _, field := range signature.Params.List {
			for _, name := range field.Names {
				names = append(names, name.Name)
			}
		}
		out[function] = append(out[function], names)
	}
	inspect(files, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			add(n.Name.Name, n.Type)
		case *ast.AssignStmt:
			if closure, ok := n.Rhs[0].(*ast.FuncLit); ok {
				add(lastName(n.Lhs[0]), closure.Type)
			}
		}
	})
	return out
}

// inspect visits every node, with the omitted type of each element of a slice literal filled in.
func inspect(files []*ast.File, visit func(ast.Node)) {
	for _, file := range files {
		for n := range ast.Preorder(file) {
			if list, ok := n.(*ast.CompositeLit); ok {
				fillElementTypes(list)
			}
			visit(n)
		}
	}
}

func fillElementTypes(list *ast.CompositeLit) {
	slice, ok := list.Type.(*ast.ArrayType)
	if !ok {
		return
	}
	for _, e := range list.Elts {
		if e, ok := e.(*ast.CompositeLit); ok && e.Type == nil {
			e.Type = slice.Elt
		}
	}
}

func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

func literal(e ast.Expr) string {
	if lit, ok := e.(*ast.BasicLit); ok && lit.Kind == token.STRING {
		if s, err := strconv.Unquote(lit.Value); err == nil {
			return s
		}
	}
	return ""
}
