package backend

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestReplicaLoginUsesTheServersCharacterSet(t *testing.T) {
	t.Parallel()
	db := testdb.New(t, testdb.Options{})
	db.MustExec(t, "CREATE USER 'réplica' IDENTIFIED BY 'right'", "GRANT REPLICATION SLAVE ON *.* TO 'réplica'",
		"SET GLOBAL character_set_server=utf8mb4")
	f, _ := fleetAt(t, db.Addr(), testdb.MonitorUser, testdb.MonitorPassword)
	require.NoError(t, f.LogInAsReplica(t.Context(), "s1", "réplica", "right", false, nil))
	db.MustExec(t, "SET GLOBAL character_set_server=latin1")
	require.ErrorContains(t, f.LogInAsReplica(t.Context(), "s1", "réplica", "right", false, nil), "character_set_server=latin1")
}
