package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// runsEnv names the file in which the subtests of TestFixture record each run.
const runsEnv = "RUNNER_TEST_RUNS"

// TestFixture is what the other tests give the runner. It runs only in their child processes.
func TestFixture(t *testing.T) {
	file := os.Getenv(runsEnv)
	if file == "" {
		t.Skip("a fixture")
	}
	// define adds a subtest that takes some steps, and then acts according to the number of its earlier runs.
	define := func(name string, act func(t *testing.T, earlier int), steps ...func(testing.TB)) {
		t.Run(name, func(t *testing.T) {
			for _, step := range steps {
				step(t)
			}
			runs, err := os.ReadFile(file)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(file, fmt.Appendln(runs, name), 0o600))
			act(t, strings.Count(string(runs), name+"\n"))
		})
	}
	pass := func(*testing.T, int) {}
	failOnce := func(t *testing.T, earlier int) { require.NotZero(t, earlier, "the first output") }
	define("server-then-slow", pass, suite.Servers, suite.Extended)
	define("slow-server", pass, suite.Extended, suite.Servers)
	define("a|b(c", pass, suite.Servers)
	define("slow-not", pass)
	define("slow", pass, suite.Extended)
	define("unit", failOnce)
	for n := range maxRepeats + 1 {
		define(fmt.Sprint("flaky", n), failOnce, suite.Servers)
	}
	define("broken", func(t *testing.T, _ int) { t.Fail() }, suite.Servers)
	define("skips", func(t *testing.T, earlier int) { failOnce(t, earlier); t.SkipNow() }, suite.Servers)
	define("lost", func(t *testing.T, earlier int) { require.NotZero(suite.Safety(t), earlier) }, suite.Servers)
	define("panics", func(*testing.T, int) { panic("on purpose") }, suite.Servers)
	define("exits", func(*testing.T, int) { os.Exit(3) }, suite.Servers)
}

// runFixture returns the subtests that have run, in their order, and the runner's output.
func runFixture(t *testing.T, r *runner, subtests ...string) (runs []string, output string, err error) {
	t.Helper()
	var out strings.Builder
	r.out, r.work, r.parallel, r.timeout = &out, t.TempDir(), 1, time.Minute
	file := filepath.Join(r.work, "runs")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	t.Setenv(runsEnv, file)
	j := job{testPackage: testPackage{dir: ".", binary: os.Args[0]}}
	for _, name := range subtests {
		j.names = append(j.names, "TestFixture/"+name)
	}
	failure := r.runAll(t.Context(), []job{j})
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	return strings.Fields(string(text)), out.String(), failure
}

func TestEachTestRunsOnce(t *testing.T) {
	all := []string{"slow-not", "slow", "a|b(c", "server-then-slow", "slow-server"}
	runs, output, err := runFixture(t, &runner{}, all...)
	require.NoError(t, err, output)
	require.Equal(t, all, runs, "the tests on servers come last")

	runs, output, err = runFixture(t, &runner{core: true}, all...)
	require.NoError(t, err, output)
	require.Equal(t, []string{"slow-not", "a|b(c"}, runs)
	require.Contains(t, output, "\n2 passed, 0 failed, 3 skipped\n")
}

func TestSubtestRunsWithItsDeferredParent(t *testing.T) {
	res := interpret(job{}, "", []string{"TestA/x", "TestA", "TestAB/x"}, nil)
	require.Equal(t, []job{{names: []string{"TestA"}, servers: true}, {names: []string{"TestAB/x"}, servers: true}}, res.deferred)
}

func TestFailuresThatAreFinal(t *testing.T) {
	for name, want := range map[string]int{"unit": 1, "lost": 1, "panics": 1, "exits": 1, "broken": 2, "skips": 2, "absent": 0} {
		t.Run(name, func(t *testing.T) {
			runs, output, err := runFixture(t, &runner{}, name)
			require.ErrorIs(t, err, errFailed, output)
			require.Len(t, runs, want)
		})
	}
}

func TestStagesShareThreeRepeats(t *testing.T) {
	dir := t.TempDir()
	runs, output, err := runFixture(t, &runner{reportDir: dir}, "flaky0", "flaky1", "flaky2")
	require.NoError(t, err, output)
	require.Equal(t, []string{"flaky0", "flaky1", "flaky2", "flaky0", "flaky1", "flaky2"}, runs)
	require.Contains(t, output, "=== FLAKY . TestFixture/flaky1\n=== RUN")

	_, _, err = runFixture(t, &runner{reportDir: dir}, "flaky3")
	require.ErrorIs(t, err, errFailed)
	summary, err := os.ReadFile(filepath.Join(dir, "summary"))
	require.NoError(t, err)
	require.Regexp(t, `(?s)^FLAKY . TestFixture/flaky0.*the first output.*FAILED . TestFixture/flaky3.*its 3 repeats`, string(summary))
}

func TestWhyNotRepeat(t *testing.T) {
	for line, final := range map[string]bool{
		"WARNING: DATA RACE": true,
		"        panic: runtime error: index out of range":    true,
		"        fatal error: concurrent map writes":          true,
		"http: panic serving 127.0.0.1:4000":                  true,
		"[ERROR] Slave I/O: Got fatal error 1236 from master": false,
		"a_test.go:1: not within 1m0s: s2 is offered":         false,
	} {
		require.Equal(t, final, whyNotRepeat("TestA", line+"\n--- FAIL: TestA (1s)\n") != "", line)
	}
}

func TestShardsCoverEveryTestOnce(t *testing.T) {
	var all, covered []string
	for n := range 100 {
		all = append(all, fmt.Sprint("Test", n))
	}
	var s selection
	for _, shard := range []string{"1/3", "2/3", "3/3"} {
		require.NoError(t, s.parseShard(shard))
		names, err := s.names("dir", all)
		require.NoError(t, err)
		require.NotEmpty(t, names)
		covered = append(covered, names...)
	}
	require.ElementsMatch(t, all, covered)
	for _, bad := range []string{"0/3", "4/3", "1", "1/3x"} {
		require.Error(t, s.parseShard(bad), bad)
	}
}

func TestListMustNameWhatExists(t *testing.T) {
	file := filepath.Join(t.TempDir(), "list")
	require.NoError(t, os.WriteFile(file, []byte("# subject\r\n\r\na TestA/x\r\na TestB"), 0o600))
	var s selection
	require.NoError(t, s.readList(file))
	all := []testPackage{{dir: "a"}, {dir: "a/b"}, {dir: "ab"}}
	packages, err := s.packages(slices.Clone(all))
	require.NoError(t, err)
	require.Equal(t, all[:1], packages)
	names, err := s.names("a", []string{"TestA", "TestB", "TestC"})
	require.NoError(t, err)
	require.Equal(t, []string{"TestA/x", "TestB"}, names)

	_, err = s.packages(all[1:])
	require.ErrorContains(t, err, "a has no tests")
	_, err = s.names("a", []string{"TestA"})
	require.ErrorContains(t, err, "a has no TestB")

	packages, err = (&selection{dirs: []string{"./a/..."}}).packages(slices.Clone(all))
	require.NoError(t, err)
	require.Equal(t, all[:2], packages)
}

func TestFailFastStartsNoServer(t *testing.T) {
	for failFast, want := range map[bool][]string{true: {"unit"}, false: {"unit", "slow-server"}} {
		runs, output, err := runFixture(t, &runner{failFast: failFast}, "slow-server", "unit")
		require.ErrorIs(t, err, errFailed, output)
		require.Equal(t, want, runs)
	}
	runs, output, err := runFixture(t, &runner{failFast: true}, "slow-server", "slow")
	require.NoError(t, err, output)
	require.Equal(t, []string{"slow", "slow-server"}, runs)
}

func TestServersOfOneDirectory(t *testing.T) {
	for dir, want := range map[string][]string{"...": {"slow", "slow-server"}, "elsewhere": {"slow"}} {
		runs, output, err := runFixture(t, &runner{serversOf: dir}, "slow-server", "slow")
		require.NoError(t, err, output)
		require.Equal(t, want, runs, dir)
	}
}

func TestListAndItsExceptionCoverEveryTestOnce(t *testing.T) {
	file := filepath.Join(t.TempDir(), "list")
	require.NoError(t, os.WriteFile(file, []byte("some TestA\nwhole *"), 0o600))
	var first, later selection
	require.NoError(t, first.readList(file))
	require.NoError(t, later.readDone(file))
	all := []string{"TestA", "TestAB"}
	names := func(s selection, dir string) []string {
		compiled, err := s.packages([]testPackage{{dir: "some"}, {dir: "whole"}, {dir: "unlisted"}})
		require.NoError(t, err)
		if !slices.Contains(compiled, testPackage{dir: dir}) {
			return nil
		}
		chosen, err := s.names(dir, all)
		require.NoError(t, err)
		return chosen
	}
	for _, dir := range []string{"some", "whole"} {
		require.Equal(t, all, append(names(first, dir), names(later, dir)...), dir)
	}
	require.Equal(t, all, names(later, "unlisted"))
	require.Empty(t, later.dirs)

	require.NoError(t, os.WriteFile(file, []byte("some TestAB"), 0o600))
	require.NoError(t, later.readDone(file))
	require.Empty(t, append(names(later, "some"), names(later, "whole")...), "both lists count")
}
