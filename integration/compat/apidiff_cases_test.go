package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// sources are packages of the module by their directories, and an importer of them.
type sources struct {
	text    map[string]string
	checked map[string]*types.Package
}

func (s sources) Import(path string) (*types.Package, error) {
	if p := s.checked[path]; p != nil {
		return p, nil
	}
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, s.text[strings.TrimPrefix(path, module+"/")], 0)
	if err != nil {
		return nil, err
	}
	s.checked[path], err = (&types.Config{Importer: s}).Check(path, positions, []*ast.File{file}, nil)
	return s.checked[path], err
}

func TestAPIComparison(t *testing.T) {
	const released = `type T struct{ X int; K Kind }; func (T) M(int) {}; type Kind int; const One Kind = 1; type I interface{ F() }
		func Use(T, I) {}; type Unshown struct{}`
	edit := func(from, to string) string {
		require.Contains(t, released, from)
		return strings.Replace(released, from, to, 1)
	}
	const aliases = `import "` + module + `/internal/b"
		type T = b.T; type Kind = b.Kind; const One = b.One; type I = b.I; func Use(T, I) {}`
	for name, test := range map[string]struct {
		a, b string
		want []string
	}{
		"additions":           {a: edit("X int", "X, Y int") + "; func (T) N() {}"},
		"an unpromised name":  {a: edit("Unshown", "other")},
		"moved types":         {a: aliases, b: released},
		"moved, lost field":   {a: aliases, b: edit("X int;", ""), want: []string{"a.T.X removed"}},
		"moved, lost method":  {a: aliases, b: edit("M(int)", "m(int)"), want: []string{"a.T.M removed"}},
		"moved, no alias":     {a: strings.Replace(aliases, "type Kind = b.Kind;", "", 1), b: released, want: []string{"a.Kind removed"}},
		"a field's type":      {a: edit("X int", "X string"), want: []string{"a.T.X changed"}},
		"a signature":         {a: edit("M(int)", "M(...int)"), want: []string{"a.T.M changed"}},
		"a pointer receiver":  {a: edit("(T) M", "(*T) M"), want: []string{"a.T.M removed"}},
		"another type":        {a: edit("Use(T", "Use(Unshown"), want: []string{"a.Use changed"}},
		"a lost function":     {a: edit("Use", "use"), want: []string{"a.Use removed"}},
		"a constant's value":  {a: edit("= 1", "= 2"), want: []string{"a.One changed"}},
		"a larger interface":  {a: edit("F()", "F(); G()"), want: []string{"a.I needs other methods"}},
		"an incomparable one": {a: edit("X int", "X int; y []int"), want: []string{"a.T is no longer comparable"}},
		"a promoted field":    {a: edit("X int", "E") + "; type E struct{ X int }"},
		"a field behind a pointer": {a: edit("X int", "*E") + "; type E struct{ X int }",
			want: []string{"a.T has fields that a literal can no longer set"}},
	} {
		t.Run(name, func(t *testing.T) {
			load := func(a, b string) *types.Package {
				text := map[string]string{"a": "package a; " + a, "internal/b": "package b; " + b}
				p, err := sources{text, map[string]*types.Package{}}.Import(module + "/a")
				require.NoError(t, err)
				return p
			}
			promised := []types.Object{load(released, "").Scope().Lookup("Use")}
			require.Equal(t, test.want, compareAPI(promised, []*types.Package{load(test.a, test.b)}).breaks)
		})
	}
}
