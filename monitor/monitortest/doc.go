// Package monitortest provides a cluster in memory, for the tests of a program that embeds a monitor, elects a leader with
// package leader, or uses the driver of package sqldriver. The tests need no server, port or container.
//
//	c := monitortest.NewCluster(3) // db1 is the primary
//	defer c.Close()
//	m := c.StartMonitor()
//	c.Crash("db1") // m promotes db2 or db3
//
// The package is meant for use in tests. Only the servers are simulated: they speak the MySQL protocol, hold advisory
// locks and replicate, while the monitors, the electors and the driver are the real ones. For a switchover, call
// [monitor.Monitor.Command]. Clusters are independent of one another, so tests can run in parallel.
//
// # Time
//
// With the timing of [Cluster.MonitorConfig] and [Cluster.LeaderConfig], the first election takes about 0.6 s. A crashed
// primary is then replaced within about 100 ms, and a frozen primary within about 2 s. On a machine that is too busy to answer
// within 200 ms, a monitor or a leader can lose its majority for a moment, and the driver's first connection can fail.
//
// In a bubble of [testing/synctest], those waits take no real time, a busy machine has no effect, and a test can use
// the timing of production. Prefer a bubble for tests that run in CI.
// Create and close the cluster, and everything that uses it, inside the bubble.
//
// # SQL
//
// The servers resemble MariaDB and have no tables. They accept every account and password, and no TLS.
//
//   - INSERT, UPDATE, DELETE and REPLACE are not parsed, store no rows, and report no affected rows. Each statement, or each
//     explicit transaction that has such a statement, is one transaction in the binary log. The primary confirms the
//     transaction when a replica has received it, and a read-only server refuses it with error 1290.
//     [Cluster.Transactions] counts those transactions.
//   - BEGIN, START TRANSACTION, COMMIT and ROLLBACK work, but the isolation level and the access mode have no effect.
//   - The lock functions, the tokens of package routing, and a SELECT of constants and common variables work.
//     SELECT @@server_id returns 1 on db1, 2 on db2, and so on.
//   - Other statements, such as a SELECT from a table or DDL, fail with error 1064 unless they resemble a statement of the monitor.
//   - Prepared statements fail with error 1047. Placeholders work with interpolateParams=true, which [Cluster.DSN] sets.
//
// Test your queries on a real server.
//
// # Limits
//
// A monitor cannot flash back, rebuild, add or remove these servers, and must keep the default Policy.StateSchema. If
// a write reaches a frozen primary and that server resumes after a failover, the write can keep the server from rejoining.
// Crash and resume the server to discard the write.
package monitortest
