package routing

import (
	"context"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
)

func TestPrepareReportsInvalidSQL(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b, invalid := newBed(t, 2), &mysql.MySQLError{Number: 1054}
		b.stubs["s1"].failing(func(string) error { return invalid })
		prepare := func(ctx context.Context, l Level) error {
			s, err := b.DB(l).PrepareContext(ctx, insert)
			if err == nil {
				defer func() { _ = s.Close() }()
			}
			return err
		}
		require.Equal(t, invalid, prepare(t.Context(), Strong))
		require.NoError(t, prepare(t.Context(), Any), "the server is not known yet")
		require.NoError(t, prepare(WithLevel(t.Context(), Any), Strong))
		b.hold()
		require.NoError(t, prepare(t.Context(), Strong), "it does not wait for a switchover")
		b.endHold("")
		require.NoError(t, prepare(t.Context(), Strong), "or for a failover")
	})
}

func TestStatementIsPreparedOnceOnEachPrimary(t *testing.T) {
	t.Parallel()
	b := newBed(t, 2)
	s, err := b.DB(Strong).PrepareContext(t.Context(), insert)
	require.NoError(t, err)
	defer func() { _ = s.Close() }()
	for _, primary := range []string{"s1", "s2"} {
		b.primary(primary)
		for range 2 {
			_, err = s.ExecContext(t.Context())
			require.NoError(t, err)
		}
		require.Equal(t, []string{"PREPARE " + insert, insert, insert}, b.stubs[primary].sent)
	}
}
