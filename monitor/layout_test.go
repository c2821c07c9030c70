package monitor

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMethodsStayInTheirGroup(t *testing.T) {
	t.Parallel()
	groups := map[string]string{
		"View": `^(view.*|clone)\.go$`, "viewBuilder": "^build", "diagnoser": "^diagnosis", "alarmView": "^alarm", "alarms": "^alarm",
	}
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	found := map[string]bool{}
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for _, decl := range file.Decls {
			method, ok := decl.(*ast.FuncDecl)
			if !ok || method.Recv == nil {
				continue
			}
			receiver := strings.TrimPrefix(types.ExprString(method.Recv.List[0].Type), "*")
			if pattern, grouped := groups[receiver]; grouped {
				found[receiver] = true
				require.Regexp(t, pattern, name, "%s.%s is outside its group of files; see doc.go", receiver, method.Name)
			}
		}
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(groups)), slices.Collect(maps.Keys(found)))
}
