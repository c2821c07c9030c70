package docs

import (
	"go/ast"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A log message is a sentence, not a label such as "step". The simulation checks the messages that are put together at run time.
func TestLogMessagesAreSentences(t *testing.T) {
	t.Parallel()
	checked := 0
	for dir, files := range productPackages(t) {
		inspect(files, func(n ast.Node) {
			call, ok := n.(*ast.CallExpr)
			if !ok || len(call.Args) == 0 || !slices.Contains([]string{"Msg", "Msgf"}, lastName(call.Fun)) {
				return
			}
			if message, ok := call.Args[0].(*ast.BasicLit); ok {
				checked++
				require.GreaterOrEqual(t, len(strings.Fields(message.Value)), 4, "%s: say in a sentence what %s means", dir, message.Value)
			}
		})
	}
	require.NotZero(t, checked)
}
