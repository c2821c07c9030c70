package integration

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestPasswordStaysOutOfServerLogs(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	c := prepared(t, 3)
	if !c.Primary().MySQL() {
		c.Primary().MustExec(t, "SET STATEMENT sql_log_bin=0 FOR GRANT SUPER ON *.* TO "+configOf(c).User)
	}
	switchOverWithLogs(t, c)
}

func TestPasswordStaysOutOfMySQLLogs(t *testing.T) {
	t.Parallel()
	switchOverWithLogs(t, preparedMySQL(t, 3))
}

// switchOverWithLogs leaves MariaDB's general log off on the replicas, where the monitor lacks the privilege to avoid it.
func switchOverWithLogs(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	var files []string
	for _, s := range c.Servers {
		file := s.MustQuery(t, "SELECT CONCAT(@@socket, '.queries')")
		s.MustExec(t, "SET GLOBAL slow_query_log_file='"+file+"', general_log_file='"+file+"'",
			"SET GLOBAL slow_query_log=1, long_query_time=0, log_queries_not_using_indexes=1, log_slow_admin_statements=1")
		if s.MySQL() || s == c.Primary() {
			s.MustExec(t, "SET GLOBAL general_log=1")
		}
		files = append(files, file, s.Log())
	}
	cfg := configOf(c)
	m := leader(t, cfg)
	moveTo(t, m, "s2")
	inSync(t, c, "s2")
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.NotEmpty(t, text, file)
		require.NotContains(t, string(text), cfg.Policy.ReplicationPassword, file)
	}
}
