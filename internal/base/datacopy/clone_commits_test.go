package datacopy

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestBusyDonorIsCloned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		oneCommitIn := func(period time.Duration) Query {
			began := time.Now()
			return func(context.Context, string) ([]sqlrows.Table, error) {
				return []sqlrows.Table{{Columns: []string{"Variable_name", "Value"}, Rows: [][]*string{
					{new("Rpl_semi_sync_master_wait_sessions"), new("3")},
					{new("Rpl_semi_sync_master_yes_tx"), new(strconv.Itoa(int(time.Since(began) / period)))},
				}}}, nil
			}
		}
		require.NoError(t, checkCommits(t.Context(), "s1", oneCommitIn(10*time.Second)))
		require.ErrorContains(t, checkCommits(t.Context(), "s1", oneCommitIn(time.Hour)), "would not finish")
	})
}

func TestDonorWhoseCommitsHangIsRefused(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	testdb.NeedVersion(t, testdb.MySQL)
	p := newPair(t, testdb.MySQL, "--performance-schema=ON", "--plugin-load-add=semisync_source.so")
	p.donor.MustExec(t, "CREATE TABLE app.t (v INT)",
		"SET GLOBAL rpl_semi_sync_source_timeout=3600000", "SET GLOBAL rpl_semi_sync_source_enabled=ON")
	require.NoError(t, PrepareClone(t.Context(), p.Donor, p.Target), "no commit waits")

	committed := make(chan error, 1)
	go func() { committed <- p.donor.Exec(t.Context(), "INSERT INTO app.t VALUES (1)") }()
	suite.Eventually(t, func(t testing.TB) bool {
		return p.donor.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync%'") == "1"
	}, time.Minute, 10*time.Millisecond)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := Seed(ctx, p.Job)
	require.ErrorContains(t, err, "restore the server from a backup")
	p.donor.MustExec(t, "SET GLOBAL rpl_semi_sync_source_enabled=OFF")
	require.NoError(t, <-committed)
}
