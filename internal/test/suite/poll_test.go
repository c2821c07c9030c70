package suite

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// recorder is a test that only collects its output.
type recorder struct {
	testing.TB
	output string
}

func (r *recorder) Log(args ...any)                   { r.output += fmt.Sprintln(args...) }
func (r *recorder) Fatal(args ...any)                 { r.Log(args...); runtime.Goexit() }
func (r *recorder) Fatalf(format string, args ...any) { r.Fatal(fmt.Sprintf(format, args...)) }

// answers returns a condition that takes one letter for each check, and repeats the last: true, false, error, violation or hang.
func answers(letters string) Condition {
	checks := 0
	return func(t testing.TB) bool {
		letter := letters[min(checks, len(letters)-1)]
		checks++
		require.NotEqual(t, byte('e'), letter, "connection refused")
		require.NotEqual(Safety(t), byte('v'), letter, "a row is lost")
		if letter == 'h' {
			<-t.Context().Done()
		}
		return letter == 't'
	}
}

func TestPolls(t *testing.T) {
	for _, c := range []struct {
		name    string
		poll    func(testing.TB, Condition, time.Duration, time.Duration, ...any)
		marked  bool
		answers string
		output  string
	}{
		{"Eventually outlasts an error", Eventually, false, "eft", "^$"},
		{"Eventually shows the last error", Eventually, false, "fe", "^not within 5s: s1 answers.*connection refused"},
		{"Eventually stops at a violation", Eventually, false, "vt", SafetyViolation + ".*a row is lost"},
		{"Eventually abandons a check", Eventually, false, "h", "did not return"},
		{"a marked wait outlasts an error", Eventually, true, "et", "^$"},
		{"a marked wait expires", Eventually, true, "f", SafetyViolation},
		{"Never outlasts an error", Never, false, "fef", "^$"},
		{"Never checks the end of its period", Never, false, "ffffft", "^the condition became true"},
		{"Never waits for an answer", Never, false, "feeeeeeeeet", "^the condition became true"},
		{"Never needs an answer", Never, false, "fe", "could not be checked.*connection refused"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &recorder{TB: t}
				var test testing.TB = r
				if c.marked {
					test = Safety(r)
				}
				var polling sync.WaitGroup
				polling.Go(func() { c.poll(test, answers(c.answers), 5*time.Second, time.Second, "%s answers", "s1") })
				polling.Wait()
				require.Regexp(t, "(?s)"+c.output, r.output)
			})
		})
	}
}

// A condition that testify polls must not get the test's t: one brief error would fail the test.
func TestPolledConditionsCannotEndTheirTest(t *testing.T) {
	files, polls := token.NewFileSet(), 0
	require.NoError(t, filepath.WalkDir("../../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, poll := range calls(file) {
			if name := types.ExprString(poll.Fun); name != "require.Eventually" && name != "require.Never" {
				continue
			}
			polls++
			for _, call := range calls(poll.Args[1]) {
				if len(call.Args) > 0 && types.ExprString(call.Args[0]) == "t" {
					t.Errorf("%s: the condition can end the test: use suite.Eventually or suite.Never", files.Position(call.Pos()))
				}
			}
		}
		return nil
	}))
	require.NotZero(t, polls)
}

func calls(root ast.Node) (found []*ast.CallExpr) {
	for node := range ast.Preorder(root) {
		if call, ok := node.(*ast.CallExpr); ok {
			found = append(found, call)
		}
	}
	return found
}
