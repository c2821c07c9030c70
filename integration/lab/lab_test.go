package main

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// inCI are the scenarios that run with all other tests; LOCKSTEP_LAB=all runs all,
// and LOCKSTEP_LAB=NAME,NAME those.
const inCI = "kill,sigstop,partition-alone,disk-full"

// merelyLate matches the problems that a busy machine can cause. Any other may be a lost row or a second writer.
const merelyLate = `^[^;]*(not met within|changed 0 times|context deadline exceeded)`

// TestScenarios runs scenarios, and fails where not all held.
func TestScenarios(t *testing.T) {
	t.Parallel()
	names := os.Getenv("LOCKSTEP_LAB")
	switch names {
	case "":
		names = inCI
	case "all":
		names = ""
	}
	runScenarios(t, names, "")
}

// TestKillOnMySQL is one scenario with servers of the other flavour.
func TestKillOnMySQL(t *testing.T) {
	t.Parallel()
	if os.Getenv("LOCKSTEP_LAB") != "" {
		t.Skip("SKIPPED: LOCKSTEP_LAB names what to run")
	}
	testdb.NeedVersion(t, testdb.MySQL)
	runScenarios(t, "kill", testdb.MySQL)
}

func runScenarios(t *testing.T, names, version string) {
	t.Helper()
	suite.Extended(t)
	suite.Servers(t)
	chosen, err := choose(names)
	require.NoError(t, err)
	l := &lab{version: version, began: time.Now(), config: []string{`interval = "1s"`, `timeout = "3s"`},
		out: func(line string) { t.Log(line) }}
	require.NoError(t, l.build(t.Context(), t.TempDir()))
	for _, spec := range chosen {
		t.Run(spec.name, func(t *testing.T) {
			if lack := networkLack(); spec.network && lack != "" {
				require.Empty(t, os.Getenv("CI"), lack)
				t.Skip(lack)
			}
			r, err := l.run(t.Context(), spec, 1)
			for _, problem := range r.Problems {
				require.Regexp(suite.Safety(t), merelyLate, problem)
			}
			require.NoError(t, err)
			require.Empty(t, r.Problems)
			require.NotZero(t, r.Acked)
			for _, w := range r.Writers {
				require.NotZero(t, w.Acked, w.Name)
				require.Positive(t, w.OutageMS)
			}
			t.Logf("%+v", r)
		})
	}
}

func TestScenariosAreDescribed(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, s := range scenarios() {
		require.False(t, seen[s.name], s.name)
		seen[s.name] = true
		require.NotEmpty(t, s.title)
		require.NotNil(t, s.do)
		require.NotEmpty(t, s.fault, s.name)
		require.NotEmpty(t, s.must, s.name)
	}
	_, err := choose("kill,nonsense")
	require.ErrorContains(t, err, "nonsense")
}
