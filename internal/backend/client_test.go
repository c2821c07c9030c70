package backend

import (
	"context"
	"database/sql/driver"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
)

func sessionOn(t *testing.T, db *fakedb.Server) *session {
	t.Helper()
	s, err := logIn(t.Context(), Server{Address: db.Addr(), User: "monitor"})
	require.NoError(t, err)
	t.Cleanup(s.close)
	return s
}

func TestCopyRowRestoresTheText(t *testing.T) {
	t.Parallel()
	buffer := []byte("text")
	values := []driver.Value{buffer, []byte{}, nil, int64(-7), uint64(1<<64 - 1), float32(0.1), 1.5}
	row := copyRow(make([]string, len(values)), values)
	clear(buffer)
	require.Equal(t, []*string{new("text"), new(""), nil, new("-7"), new("18446744073709551615"), new("0.1"), new("1.5")}, row)
}

func TestQueryReturnsTheResultsBeforeAnError(t *testing.T) {
	t.Parallel()
	db := fakedb.New(t, fakedb.Options{})
	db.Fail("SELECT 3", 1146)
	s := sessionOn(t, db)
	want := []sqlrows.Table{
		{Columns: []string{"a"}, Rows: [][]*string{{new("1")}}},
		{Columns: []string{"b"}, Rows: [][]*string{{new("2")}}},
	}
	const batch = "DO 0;SELECT 1 AS a;DO 0;SELECT 2 AS b;"
	tables, err := s.Query(t.Context(), batch+"SELECT 3;SELECT 4")
	require.EqualValues(t, 1146, Code(err))
	require.Equal(t, want, tables)

	tables, err = s.Query(t.Context(), batch+"DO 0")
	require.NoError(t, err, "the connection goes on")
	require.Equal(t, want, tables)
}

func TestEndedContextSendsNothing(t *testing.T) {
	t.Parallel()
	db := fakedb.New(t, fakedb.Options{})
	s := sessionOn(t, db)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := s.Query(ended, "DO GET_LOCK('a',0)")
	require.ErrorIs(t, err, context.Canceled)
	_, err = s.Query(t.Context(), ping)
	require.NoError(t, err)
	require.Zero(t, db.Owner("a"))
}

func TestContextCutsAQueryThatHangs(t *testing.T) {
	t.Parallel()
	for _, sql := range []string{"SELECT 2", "SELECT 1;SELECT 2"} {
		db := fakedb.New(t, fakedb.Options{})
		s := sessionOn(t, db)
		db.Hang("SELECT 2")
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		_, err := s.Query(ctx, sql)
		cancel()
		require.ErrorIs(t, err, context.DeadlineExceeded, sql)
	}
}
