package routing

import (
	"database/sql"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFullPoolMakesRoom: a new handle gets an idle place, and not at the cost of another's session state.
func TestFullPoolMakesRoom(t *testing.T) {
	b := newBed(t, 1, func(o *Options) { o.MaxIdle = 2 })
	exec := func(db *sql.DB, query string) {
		_, err := db.Exec(query)
		require.NoError(t, err)
	}
	stateful, quiet, busy := b.DB(Strong), b.DB(Strong), b.DB(Strong)
	exec(stateful, "SET @x = 1")
	exec(quiet, "INSERT")
	for range 5 {
		exec(busy, "INSERT")
	}
	exec(stateful, "INSERT")
	require.Equal(t, 3, b.stubs["s1"].sessions)
	require.Equal(t, 2, b.Stats().Servers[0].Idle)
}

// TestConnLeavesReplicaWithOpenRows: nobody else gets the connection from which rows are still read.
func TestConnLeavesReplicaWithOpenRows(t *testing.T) {
	for query, idle := range map[string]int{"SELECT who": 1, "/*ms=slave*/ SELECT @x := 1": 0} {
		t.Run(query, func(t *testing.T) {
			b := newBed(t, 2)
			conn, err := b.DB(Any).Conn(t.Context())
			require.NoError(t, err)
			row := conn.QueryRowContext(t.Context(), query)
			_, err = conn.ExecContext(t.Context(), "INSERT")
			require.NoError(t, err)
			require.Equal(t, 1, b.stubs["s1"].count("INSERT"))
			require.Equal(t, 1, b.Stats().Servers[1].InUse)
			require.NoError(t, row.Scan(new(string)))
			require.NoError(t, conn.Close())
			require.Zero(t, b.Stats().Servers[1].InUse)
			require.Equal(t, idle, b.Stats().Servers[1].Idle)
		})
	}
}

func TestLastUsedReplicaIsWithdrawn(t *testing.T) {
	b := newBed(t, 2)
	db := b.DB(Any)
	var who string
	require.NoError(t, db.QueryRow("SELECT who").Scan(&who))
	require.Equal(t, "s2", who)
	b.server("s2", func(s *Server) { s.Readable = false })
	b.show()
	require.NoError(t, db.QueryRow("/*lockstep=last_used*/ SELECT who").Scan(&who))
	require.Equal(t, "s1", who)
}
