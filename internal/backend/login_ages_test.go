package backend

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

func TestReceiverIsOlderThanLaterThreads(t *testing.T) {
	t.Parallel()
	threads := sqlrows.Table{Columns: []string{"ID", "TIME", "applies"}, Rows: [][]*string{
		{new("7"), new("31"), new("1")},
		{new("6"), new("0"), new("0")},
		{new("5"), new("90"), new("1")},
	}}
	ages := parseLoginAges([]sqlrows.Table{threads}, 0, 100*time.Second)
	require.EqualValues(t, 6, ages.Thread)
	require.Equal(t, 70*time.Second, ages.StartedBy)

	threads.Rows = threads.Rows[:1]
	require.Zero(t, parseLoginAges([]sqlrows.Table{threads}, 0, 0).Thread)
}
