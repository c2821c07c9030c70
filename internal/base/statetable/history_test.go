package statetable

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// A server writes nothing for a row that stays the same.
func TestEachTrialChangesItsOneRow(t *testing.T) {
	t.Parallel()
	db, table := testdb.NewCluster(t, 1, testdb.ClusterOptions{}).Primary(), Table{Schema: "tried", Cluster: "main"}
	db.MustExec(t, slices.Concat(table.Create(), table.Trial(), table.Trial(), table.Trial())...)
	require.Equal(t, "65535:2", db.MustQuery(t, "SELECT GROUP_CONCAT(slot, ':', digest) FROM tried.history"))
}
