package sqldriver

import (
	"database/sql"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

func TestSingleServer(t *testing.T) {
	server := fakedb.New(t, fakedb.Options{ServerID: 7, Grants: []string{"SELECT"}})
	db := openDB(t, "app@tcp("+server.Addr()+")/?lockstepSingle=true&lockstepRead=any&lockstepUser=other")
	require.Equal(t, 7, serverID(t.Context(), t, db))
	awaitSessions(t, server, 1)
}

func TestSingleServerMustBeWritable(t *testing.T) {
	server := fakedb.New(t, fakedb.Options{ReadOnly: true})
	err := openDB(t, "app@tcp("+server.Addr()+")/?lockstepSingle=true&lockstepHold=0").PingContext(t.Context())
	require.ErrorIs(t, err, routing.ErrNotPrimary)
}

func TestSingleServerIsNotWaitedForAtTheStart(t *testing.T) {
	err := openDB(t, "app@unix("+t.TempDir()+"/none)/?lockstepSingle=true&lockstepHold=1h").PingContext(t.Context())
	require.ErrorIs(t, err, syscall.ENOENT)
}

func TestSingleServerIsExplicit(t *testing.T) {
	for rest, want := range map[string]string{
		"tcp(a)/":                                        "set lockstepSingle=true",
		"unix(/a)/":                                      "set lockstepSingle=true",
		"tcp(a)/?lockstepSingle=false":                   "set lockstepSingle=true",
		"tcp(a)/?lockstepSingle=yes":                     "lockstepSingle: write true or false",
		"tcp(a,b)/?lockstepSingle=true":                  "lists several servers",
		"hunter2(a)/?lockstepSingle=1":                   "RegisterDialContext",
		"hunter2(a,b)/":                                  "RegisterDialContext",
		"/?lockstepSingle=true&lockstepURL=http:%2F%2Fa": "remove it or lockstepURL",
	} {
		_, err := sql.Open("lockstep", "app@"+rest)
		require.ErrorContains(t, err, want, rest)
		require.NotContains(t, err.Error(), "hunter2")
	}
}

// TestMaxIdleConnsMayExceedTheRoutersDefault would otherwise open connections in every burst.
func TestMaxIdleConnsMayExceedTheRoutersDefault(t *testing.T) {
	const many = routing.DefaultMaxIdle + 8
	server := fakedb.New(t, fakedb.Options{})
	db := openDB(t, "app@tcp("+server.Addr()+")/?lockstepSingle=true")
	db.SetMaxIdleConns(many)
	burst := func() (ids []int) {
		for range many {
			conn, err := db.Conn(t.Context())
			require.NoError(t, err)
			defer func() { require.NoError(t, conn.Close()) }()
			var id int
			require.NoError(t, conn.QueryRowContext(t.Context(), "SELECT CONNECTION_ID()").Scan(&id))
			ids = append(ids, id)
		}
		return ids
	}
	first := burst()
	require.ElementsMatch(t, first, burst())
	db.SetMaxIdleConns(2)
	awaitSessions(t, server, 2)
}
