package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const repository = "../../../.."

func TestEveryEditApplies(t *testing.T) {
	t.Parallel()
	_, err := instrument(repository, mutants)
	require.NoError(t, err)
	for _, b := range bounds {
		_, err := instrument(repository, b.mutants())
		require.NoError(t, err)
	}
}

func TestEveryMutantNamesATestThatExists(t *testing.T) {
	t.Parallel()
	rules, sources := map[string]bool{}, map[string]string{}
	for _, m := range mutants {
		require.False(t, rules[m.rule], "the rule selects the mutant, so it must be unique: %s", m.rule)
		rules[m.rule] = true
		dir := filepath.Join(repository, m.killer.pkg)
		if script, ok := strings.CutPrefix(m.killer.name, "TestScripts/"); ok {
			require.FileExists(t, filepath.Join(dir, "testdata", script+".json"), m.rule)
			continue
		}
		if sources[dir] == "" {
			files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
			require.NoError(t, err)
			for _, file := range files {
				text, err := os.ReadFile(file)
				require.NoError(t, err)
				sources[dir] += string(text)
			}
		}
		found := strings.Contains(sources[dir], "\nfunc "+m.killer.name+"(t *testing.T)")
		require.True(t, found, "%s: there is no test %s", m.rule, m.killer)
	}
}

func TestOnlyAFailureOfTheNamedTestKills(t *testing.T) {
	t.Parallel()
	cases := []struct{ test, from, to, problem string }{
		{"TestMajority", "n/2 + 1", "n / 2", ""},
		{"TestMajority", "n/2 + 1", "(n + 2) / 2", "does not fail"},
		{"TestMajority", "n/2 + 1", "1 / (n - n)", "did not finish"},
		{"TestReset", "*n = 0", "*n = 1", ""},
		{"TestReset", "n/2 + 1", "n", "does not fail"},
		{"TestAlwaysFails", "n/2 + 1", "n", "does not pass"},
		{"TestSkipped", "n/2 + 1", "n", "does not pass"},
		{"TestMissing", "n/2 + 1", "n", "does not pass"},
	}
	var list []mutant
	for _, x := range cases {
		list = append(list, mutant{x.test + x.to, test{"quorum", x.test}, []edit{{"quorum/quorum.go", x.from, x.to}}})
	}
	b, err := newBuild("testdata", t.TempDir(), list)
	require.NoError(t, err)
	for i, x := range cases {
		if err := killAll(t.Context(), io.Discard, b, list[i:i+1]); x.problem == "" {
			require.NoError(t, err, x)
		} else {
			require.ErrorContains(t, err, x.problem, x)
		}
	}
	var report strings.Builder
	require.Error(t, killAll(t.Context(), &report, b, list))
	require.Contains(t, report.String(), "2 of 8 mutants killed")
}

func TestBadEditIsNoKill(t *testing.T) {
	t.Parallel()
	for problem, e := range map[string]edit{
		"does not compile": {"quorum/quorum.go", "n/2 + 1", "undefined"},
		"must occur once":  {"quorum/quorum.go", "func", ""},
		"only the body":    {"quorum/quorum.go", "(n int)", "(n, m int)"},
	} {
		list := []mutant{{"a rule", test{"quorum", "TestMajority"}, []edit{e}}}
		b, err := newBuild("testdata", t.TempDir(), list)
		if err == nil {
			err = killAll(t.Context(), io.Discard, b, list)
		}
		require.ErrorContains(t, err, problem)
	}
}
