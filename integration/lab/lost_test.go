package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// TestLostRowsAreCounted has a server without a row that was acknowledged.
func TestLostRowsAreCounted(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{NoReplication: true})
	s := c.Primary()
	s.MustExec(t, probeTable, "INSERT INTO app.probe VALUES (1,0), (1,2), (2,1)")
	ok, failed := probe{ok: true}, probe{}
	lost := func(first, second []probe) int {
		n, err := lostProbes(t.Context(), s, c.Servers, [][]probe{first, second})
		require.NoError(t, err)
		return n
	}
	require.Zero(suite.Safety(t), lost([]probe{ok, failed, ok}, []probe{failed, ok}))
	require.Equal(suite.Safety(t), 1, lost([]probe{ok, ok, ok}, []probe{failed, ok}))
	require.Equal(suite.Safety(t), 3, lost([]probe{ok, ok, ok}, []probe{ok, ok, ok}))
}
