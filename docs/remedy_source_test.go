package docs

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// definitions are the expressions and function bodies that can give a text to a name.
type definitions map[string][]ast.Node

// methodMark keeps a field from passing for a method of the same name.
const methodMark = "()"

// remedyTexts returns the string literals from which the source may put together the remedy of each code.
// It follows names rather than types, so it can find too many.
func remedyTexts(t *testing.T) map[string][]string {
	t.Helper()
	packages, exported, own := productPackages(t), definitions{}, map[string]definitions{}
	for dir, files := range packages {
		own[dir] = topLevel(files)
		for name, nodes := range own[dir] {
			if ast.IsExported(name) && !strings.HasPrefix(dir, "internal/app") {
				exported[name] = append(exported[name], nodes...)
			}
		}
	}
	out := map[string][]string{}
	for dir, files := range packages {
		// Other packages look a fault up with the functions of package view.
		params := parameters(slices.Concat(files, packages["monitor/internal/view"]))
		inspect(files, func(ast.Node) {}) // for the types of elements
		for _, file := range files {
			for _, decl := range file.Decls {
				scopes := []definitions{assigned(decl), own[dir], exported}
				for code, remedies := range remediesIn(decl, params) {
					for _, name := range reachable([]ast.Node{code}, scopes) {
						out[name] = append(out[name], reachable(remedies, scopes)...)
					}
				}
			}
		}
	}
	return out
}

// topLevel returns the constants of a package, and its functions that return only a string.
func topLevel(files []*ast.File) definitions {
	out := definitions{}
	for _, file := range files {
		for _, decl := range file.Decls {
			f, isFunc := decl.(*ast.FuncDecl)
			if !isFunc {
				for name, values := range assigned(decl) {
					out[name] = append(out[name], values...)
				}
			} else if f.Type.Results.NumFields() == 1 && lastName(f.Type.Results.List[0].Type) == "string" && f.Body != nil {
				name := f.Name.Name
				if f.Recv != nil {
					name += methodMark
				}
				out[name] = append(out[name], f.Body)
			}
		}
	}
	delete(out, "String"+methodMark) // too many types have these two
	delete(out, "Error"+methodMark)
	return out
}

func assigned(decl ast.Decl) definitions {
	out := definitions{}
	for n := range ast.Preorder(decl) {
		switch n := n.(type) {
		case *ast.ValueSpec:
			for i, value := range n.Values {
				out[n.Names[i].Name] = append(out[n.Names[i].Name], value)
			}
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				name := lastName(n.Lhs[i])
				if _, field := n.Lhs[i].(*ast.SelectorExpr); field {
					name = "." + name
				}
				out[name] = append(out[name], value)
			}
		}
	}
	return out
}

// remediesIn pairs the expression of each code in a declaration with those of its remedy.
func remediesIn(decl ast.Decl, params map[string][][]string) map[ast.Node][]ast.Node {
	out, later := map[ast.Node][]ast.Node{}, assigned(decl)[".Remedy"]
	pair := func(names []string, values []ast.Expr) {
		code, remedy := slices.Index(names, "code"), slices.Index(names, "remedy")
		if code < 0 || max(code, remedy) >= len(values) {
			return
		}
		if out[values[code]] = slices.Clone(later); remedy >= 0 {
			out[values[code]] = append(out[values[code]], values[remedy])
		}
	}
	for n := range ast.Preorder(decl) {
		switch n := n.(type) {
		case *ast.CallExpr:
			for _, names := range params[lastName(n.Fun)] {
				pair(names, n.Args)
			}
		case *ast.CompositeLit:
			pair(fields(n))
		}
	}
	return out
}

func fields(lit *ast.CompositeLit) (names []string, values []ast.Expr) {
	for _, e := range lit.Elts {
		if kv, ok := e.(*ast.KeyValueExpr); ok {
			names, values = append(names, strings.ToLower(lastName(kv.Key))), append(values, kv.Value)
		}
	}
	if names == nil && lastName(lit.Type) == "Fault" {
		return []string{"code", "text", "remedy"}, lit.Elts
	}
	return names, values
}

// reachable returns the string literals in some nodes, and in the definitions of the names that they use.
func reachable(nodes []ast.Node, scopes []definitions) (texts []string) {
	nodes, seen := slices.Clone(nodes), map[string]bool{}
	follow := func(name string) {
		if at := slices.IndexFunc(scopes, func(d definitions) bool { return d[name] != nil }); at >= 0 && !seen[name] {
			nodes, seen[name] = append(nodes, scopes[at][name]...), true
		}
	}
	for i := 0; i < len(nodes); i++ {
		for n := range ast.Preorder(nodes[i]) {
			switch n := n.(type) {
			case *ast.BasicLit:
				texts = append(texts, literal(n))
			case *ast.Ident:
				follow(n.Name)
			case *ast.CallExpr:
				follow(lastName(n.Fun) + methodMark)
			}
		}
	}
	return texts
}
