package integration

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// promisedTables are compared after the failover. Clients keep writing to the first two.
var promisedTables = []string{"app.writes", "shop.orders", "app.batch", "shop.archive"}

var backupAccount = testdb.Account{User: "backup", Password: "backup", Grants: []string{"ALL ON *.*"}}

// start builds the cluster from real servers. The link is that of the replica that falls behind.
func (d *drawnCluster) start(t *testing.T) (*testdb.Cluster, *link) {
	t.Helper()
	c := testdb.NewCluster(t, len(d.servers), testdb.ClusterOptions{
		Server:        testdb.Options{Version: d.version(), Operate: true, Accounts: []testdb.Account{backupAccount}},
		NoReplication: true,
		Each: func(i int, o *testdb.Options) {
			for _, line := range d.servers[i].cnf {
				o.ExtraArgs = append(o.ExtraArgs, "--"+d.dialect(line))
			}
		},
	})
	schema := []string{"SET sql_log_bin=0", "CREATE DATABASE shop", "CREATE DATABASE scratch", "GRANT INSERT ON shop.* TO app",
		"GRANT INSERT ON scratch.* TO app", testdb.WriterTable("scratch.orders"), testdb.WriterTable("scratch.sessions"),
		testdb.WriterTable("scratch.archive"), testdb.WriterTable("app.bulk"), testdb.WriterTable("app.probe")}
	if d.mysql {
		schema = append(schema, "GRANT SELECT ON performance_schema.replication_applier_global_filters TO monitor")
	}
	for _, table := range promisedTables {
		schema = append(schema, testdb.WriterTable(table))
	}
	l := newLink(t)
	for i, s := range d.servers {
		c.Servers[i].MustExec(t, slices.Concat(schema, s.before, []string{"SET sql_log_bin=1"})...)
		if s.source < 0 {
			continue
		}
		source := c.Servers[s.source].Addr()
		if i > 0 && i == d.behind {
			source = l.to(t, source)
		}
		d.connect(t, c.Servers[i], s, source)
	}
	d.loadHistory(t, c)
	for i, s := range c.Replicas() {
		s.MustExec(t, "SET GLOBAL read_only=1")
		for _, statement := range d.servers[i+1].after {
			s.MustExec(t, d.dialect(statement))
		}
	}
	if d.semiSync {
		// Without a replica that acknowledges, the cluster would take no writes even before the crash.
		d.semiSync = slices.ContainsFunc(d.servers[1:], func(s *drawnServer) bool {
			return s.source == 0 && slices.Contains(s.cnf, "rpl-semi-sync-slave-enabled=ON") && !slices.Contains(s.after, "STOP SLAVE")
		})
		c.Primary().MustExec(t, d.dialect("SET GLOBAL rpl_semi_sync_master_enabled="+strconv.FormatBool(d.semiSync)))
	}
	return c, l
}

func (d *drawnCluster) connect(t *testing.T, server *testdb.Server, s *drawnServer, source string) {
	t.Helper()
	host, port := splitAddr(t, source)
	number, err := strconv.Atoi(port)
	require.NoError(t, err)
	statements := []string{server.ChangeSource(host, number)}
	for _, option := range s.change {
		statements = append(statements, d.dialect("CHANGE MASTER TO "+option))
	}
	statements = append(statements, "START REPLICA")
	if d.mysql {
		for i := range statements {
			statements[i] += " FOR CHANNEL '" + s.channel + "'"
		}
	} else {
		statements = slices.Insert(statements, 0, "SET default_master_connection='"+s.channel+"'")
	}
	server.MustExec(t, statements...)
	if slices.Contains(d.servers[s.source].cnf, "skip-log-bin") { // such a source ends the connection at once
		suite.Eventually(t, func(t testing.TB) bool { return d.status(t, server, "Last_IO_Error") != "" }, waitLimit(0), poll)
		return
	}
	suite.Eventually(t, func(t testing.TB) bool { return d.status(t, server, "Slave_IO_Running") == "Yes" }, waitLimit(0), poll)
}

// status returns a column of the replica status, whatever the name of the connection is.
func (d *drawnCluster) status(t testing.TB, s *testdb.Server, column string) string {
	t.Helper()
	if d.mysql {
		return mustStatus(t, s)[column]
	}
	row := map[string]any{}
	require.NoError(t, s.Root().QueryRowxContext(t.Context(), "SHOW ALL SLAVES STATUS").MapScan(row))
	return fmt.Sprintf("%s", row[column])
}

// loadHistory writes rows long before the crash, some of them for each kind of filter to drop.
func (d *drawnCluster) loadHistory(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	c.Primary().MustExec(t, "USE shop", "INSERT INTO archive (id) VALUES (-1)", "USE app")
	if !d.mysql {
		for i, setting := range []string{"gtid_domain_id=7", "server_id=77", "skip_replication=1"} {
			c.Primary().MustExec(t, "USE app", "SET "+setting, fmt.Sprintf("INSERT INTO batch (id) VALUES (%d)", i),
				"SET gtid_domain_id=0, server_id=1, skip_replication=0")
		}
	}
	c.Primary().MustExec(t, "USE app", "INSERT INTO batch (id) VALUES (-1)")
}

// config returns the daemon's configuration.
func (d *drawnCluster) config(c *testdb.Cluster, monitorName string) string {
	var b strings.Builder
	table := func(header string, keys, overrides map[string]string) {
		maps.Copy(keys, overrides)
		fmt.Fprintln(&b, header)
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			fmt.Fprintln(&b, key, "=", keys[key])
		}
	}
	q := strconv.Quote
	table("[cluster.main]", map[string]string{
		"monitor_name": q(monitorName), "user": q(testdb.MonitorUser), "password": q(testdb.MonitorPassword),
		"replication_user": q(testdb.ReplUser), "replication_password": q(testdb.ReplPassword),
		"interval": q("500ms"), "timeout": q("3s"), "auto_failover": "true", "auto_rejoin": "true",
	}, d.toml)
	for i, s := range d.servers {
		table("[[cluster.main.server]]", map[string]string{"name": q(s.name), "address": q(c.Servers[i].Addr())}, s.toml)
	}
	return b.String()
}
