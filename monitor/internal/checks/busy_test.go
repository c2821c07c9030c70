package checks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestOnlyLoggedWritesMoveTheByteCounter(t *testing.T) {
	t.Parallel()
	s := testdb.New(t, testdb.Options{ExtraArgs: []string{"--performance-schema=ON"}})
	before := s.MustQuery(t, binlogBytesStatement)
	s.MustExec(t, "SET sql_log_bin=0", "CREATE DATABASE unlogged", "SET sql_log_bin=1")
	require.Equal(t, before, s.MustQuery(t, binlogBytesStatement))
	s.MustExec(t, "CREATE DATABASE logged")
	require.NotEqual(t, before, s.MustQuery(t, binlogBytesStatement))
}
