package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// buildProgram builds a file of testdata/programs with the packages of a tree.
func buildProgram(t *testing.T, tree binaries.Tree, name string) string {
	t.Helper()
	source, err := filepath.Abs(filepath.Join("testdata", "programs", name+".go"))
	require.NoError(t, err)
	program := filepath.Join(t.TempDir(), name)
	output(t, "go", "-C", tree.Root, "build", "-buildvcs=false", "-ldflags=-w", "-o", program, source)
	return program
}

// A program that has started its monitor with a wrong value must still start.
func TestAcceptedValues(t *testing.T) { withLatest(t, compareAcceptedValues) }

func compareAcceptedValues(t *testing.T, p pair) {
	accepted := func(tree binaries.Tree) surface {
		s := surface{}
		for line := range strings.Lines(output(t, buildProgram(t, tree, "accepted"))) {
			s.add(strings.TrimSpace(line))
		}
		return s
	}
	requireKept(t, accepted(p.released), accepted(p.current), `acting.Policy.RelayLog = "WAIT"`)
}

// TestLeaderHandover lets candidates of the two versions lead in turn, until each version has handed over to the other.
func TestLeaderHandover(t *testing.T) { withLatest(t, handOver) }

func handOver(t *testing.T, p pair) {
	server := testdb.New(t, testdb.Options{})
	programs := [2]string{buildProgram(t, p.released, "candidate"), buildProgram(t, p.current, "candidate")}
	log, err := os.OpenFile(filepath.Join(t.TempDir(), "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	require.NoError(t, err)
	t.Cleanup(func() { _ = log.Close() })
	start := func(n int) (stop func() error) {
		cmd := exec.Command(programs[n%2], fmt.Sprint("c", n), server.Addr(), testdb.ReplUser, testdb.ReplPassword)
		cmd.Stdout, cmd.Stderr = log, log
		input, err := cmd.StdinPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		stop = sync.OnceValue(func() error {
			_ = input.Close()
			return cmd.Wait()
		})
		t.Cleanup(func() { _ = stop() })
		return stop
	}
	awaitLine := func(format string, args ...any) {
		t.Helper()
		suite.Eventually(t, func(t testing.TB) bool {
			require.Contains(t, readFile(t, log.Name()), fmt.Sprintf(format+"\n", args...))
			return true
		}, time.Minute, 50*time.Millisecond)
	}

	stop := start(0)
	awaitLine("c0 begins")
	// On a slow machine a leader leaves without a handover, so it can take more than two turns.
	for n, handed := 0, map[int]bool{}; len(handed) < 2; n++ {
		require.Less(t, n, 10, "a version does not hand over to the other:\n%s", readFile(t, log.Name()))
		stopNext := start(n + 1)
		awaitLine("c%d sees c%d", n+1, n)
		require.NoError(t, stop())
		awaitLine("c%d begins", n+1)
		_, after, _ := strings.Cut(readFile(t, log.Name()), fmt.Sprintf("c%d ends\n", n))
		require.Contains(suite.Safety(t), after, fmt.Sprintf("c%d begins", n+1), "two candidates have led at once")
		if strings.Contains(after, "leadership_handed_over") {
			handed[n%2] = true
		}
		stop = stopNext
	}
}
