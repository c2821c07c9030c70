package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestFailsOver(t *testing.T) {
	suite.Extended(t)
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{ExtraArgs: testdb.SemiSyncArgs()}})
	c.Primary().MustExec(t, "CREATE DATABASE lockstep", "CREATE TABLE lockstep.heartbeat (id INT PRIMARY KEY, at DATETIME(6))",
		"CREATE USER lockstep IDENTIFIED BY 'one', lockstep_repl IDENTIFIED BY 'two'",
		"GRANT ALL ON *.* TO lockstep", "GRANT REPLICATION SLAVE ON *.* TO lockstep_repl")
	require.NoError(t, c.EnableSemiSync(t.Context()))
	require.NoError(t, c.WaitSync(t.Context()))
	t.Setenv("MONITOR_PASSWORD", "one")
	t.Setenv("REPLICATION_PASSWORD", "two")
	t.Chdir(t.TempDir())
	var servers []string
	for _, s := range c.Servers {
		servers = append(servers, s.Name()+"="+s.Addr())
	}
	ended := make(chan error)
	go func() { ended <- run(t.Context(), servers) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })

	holds := func(server int, query string) bool {
		answer, err := c.Servers[server].QueryString(t.Context(), query)
		return err == nil && answer == "1"
	}
	const patience, poll = 2 * time.Minute, 100 * time.Millisecond
	require.Eventually(t, func() bool {
		return holds(0, "SELECT COUNT(*) > 0 FROM lockstep.heartbeat")
	}, patience, poll, "the monitor leads")
	require.NoError(t, c.Primary().Kill())
	const writable = "SELECT CONCAT(@@read_only) IN ('0', 'OFF')"
	require.Eventually(suite.Safety(t), func() bool {
		return holds(1, writable) != holds(2, writable)
	}, patience, poll, "one replica is promoted")
}
