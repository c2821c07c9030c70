package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// TestHealthyCluster runs the phase with an operator's commands, and ignores its figures.
func TestHealthyCluster(t *testing.T) {
	suite.Extended(t)
	for _, version := range []string{"11.8", testdb.MySQL} {
		t.Run(version, func(t *testing.T) {
			testdb.NeedVersion(t, version)
			suite.Servers(t)
			l := &lab{version: version, began: time.Now(), loadFor: 5 * time.Second, out: func(line string) { t.Log(line) }}
			require.NoError(t, l.build(t.Context(), t.TempDir()))
			_, err := l.runHealthy(t.Context(), []phaseKind{operated}, 1)
			require.NotErrorIs(suite.Safety(t), err, errDamage)
			require.NoError(t, err)
		})
	}
}

func TestIncidents(t *testing.T) {
	t.Parallel()
	const harmless = `{"event":"server_changed","state":"Replica, Running, Maintenance"}
{"event":"fault","code":"external_source"}
`
	for _, line := range []string{
		`{"event":"operation_started","kind":"rejoin"}`,
		`{"event":"server_changed","state":"Maintenance, Down"}`,
		`{"event":"fault","code":"errant"}`,
		`{"event":"fault","code":"not_replicating"}`,
		`{"event":"errant_adopted"}`,
	} {
		require.Equal(t, []string{line}, incidents(harmless+line+"\n"+`{"event":"unfini`))
	}
}
