package publish

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// proxySQL imitates the admin interface of ProxySQL, of which there is no package:
// the protocol, and the tables in memory, at run time and on disk, in SQLite, which is
// what ProxySQL keeps them in. It carries no client connections, and has the defaults of ProxySQL 2.7.1.
// TestRealProxySQL in package integration runs the program itself.
type proxySQL struct {
	t      *testing.T
	binary string
	file   string
	server *fakedb.Server

	mu  sync.Mutex
	log []string
}

const serversTable = `(hostgroup_id INT CHECK (hostgroup_id>=0) NOT NULL DEFAULT 0, hostname VARCHAR NOT NULL, port INT CHECK (port >= 0 AND port <= 65535) NOT NULL DEFAULT 3306,
 gtid_port INT NOT NULL DEFAULT 0, status VARCHAR CHECK (UPPER(status) IN ('ONLINE','SHUNNED','OFFLINE_SOFT','OFFLINE_HARD')) NOT NULL DEFAULT 'ONLINE',
 weight INT NOT NULL DEFAULT 1, compression INT NOT NULL DEFAULT 0, max_connections INT NOT NULL DEFAULT 1000, max_replication_lag INT NOT NULL DEFAULT 0,
 use_ssl INT NOT NULL DEFAULT 0, max_latency_ms INT NOT NULL DEFAULT 0, comment VARCHAR NOT NULL DEFAULT '', PRIMARY KEY (hostgroup_id, hostname, port));`

func newProxySQL(t *testing.T, disk string) *proxySQL {
	t.Helper()
	p := &proxySQL{t: t, binary: testdb.Program(t, "sqlite3", "sqlite3"), file: filepath.Join(t.TempDir(), "proxysql.db")}
	for _, name := range []string{"mysql_servers", "runtime_mysql_servers", "disk_mysql_servers"} {
		p.sql("CREATE TABLE " + name + serversTable)
	}
	p.sql("CREATE TABLE runtime_mysql_replication_hostgroups (writer_hostgroup INT, reader_hostgroup INT)")
	// The statistics follow from the sessions as in ProxySQL: one keeps its connection in a transaction, in a statement,
	// and for some statements after an INSERT with AUTO_INCREMENT, whatever the status of the server.
	p.sql(`CREATE TABLE sessions (hostgroup INT, command VARCHAR, time_ms INT, in_transaction INT, inserted INT);
 CREATE VIEW stats_mysql_processlist AS SELECT hostgroup, command, time_ms FROM sessions;
 CREATE VIEW stats_mysql_connection_pool AS SELECT hostgroup, SUM(in_transaction OR inserted OR command IN ('Query','Execute')) ConnUsed FROM sessions GROUP BY 1;
 CREATE VIEW stats_mysql_global AS SELECT 'Active_Transactions' Variable_Name, TOTAL(in_transaction)|0 Variable_Value FROM sessions`)
	p.sql("CREATE TABLE runtime_proxysql_servers (hostname VARCHAR)")
	p.sql("CREATE TABLE runtime_global_variables AS SELECT 'admin-cluster_mysql_servers_diffs_before_sync' variable_name, '3' variable_value")
	p.sql(`INSERT INTO runtime_global_variables VALUES ('mysql-query_retries_on_failure','1'),
 ('mysql-kill_backend_connection_when_disconnect','true'), ('mysql-default_query_timeout','86400000'),
 ('mysql-max_transaction_time','14400000');
 CREATE TABLE runtime_mysql_query_rules (rule_id INTEGER PRIMARY KEY, active INT DEFAULT 1, match_digest VARCHAR, match_pattern VARCHAR,
 negate_match_pattern INT DEFAULT 0, destination_hostgroup INT, timeout INT, retries INT, apply INT DEFAULT 0)`)
	p.sql(`INSERT INTO runtime_global_variables VALUES ('admin-cluster_mysql_variables_diffs_before_sync','3'),
 ('mysql-monitor_password','monitor'), ('mysql-monitor_enabled','true');
 CREATE TABLE global_variables AS SELECT * FROM runtime_global_variables;
 CREATE TABLE disk_global_variables AS SELECT * FROM runtime_global_variables`)
	if disk != "" {
		p.sql("INSERT INTO disk_mysql_servers (hostgroup_id, hostname, port, status, max_connections) VALUES " + disk)
	}
	server, err := fakedb.Start(fakedb.Options{Answer: p.answer, Version: "8.0.11 (ProxySQL Admin Module)"})
	require.NoError(t, err)
	p.server = server
	t.Cleanup(server.Stop)
	p.restart()
	return p
}

// loadRuntime leaves out the OFFLINE_HARD servers, as ProxySQL does.
const loadRuntime = "BEGIN; DELETE FROM runtime_mysql_servers; " +
	"INSERT INTO runtime_mysql_servers SELECT * FROM mysql_servers WHERE status<>'OFFLINE_HARD'; COMMIT"

const loadRuntimeVariables = "UPDATE runtime_global_variables AS r SET variable_value=m.variable_value FROM global_variables m " +
	"WHERE m.variable_name=r.variable_name AND m.variable_name LIKE 'mysql-%'"

// restart does what ProxySQL does when it starts: what is on its disk is what there is.
func (p *proxySQL) restart() {
	p.sql("DELETE FROM mysql_servers; INSERT INTO mysql_servers SELECT * FROM disk_mysql_servers; " + loadRuntime)
	p.sql("DELETE FROM global_variables; INSERT INTO global_variables SELECT * FROM disk_global_variables; " + loadRuntimeVariables)
}

func (p *proxySQL) sql(statement string) [][]string {
	p.t.Helper()
	rows, err := p.run(statement)
	require.NoError(p.t, err)
	return rows
}

func (p *proxySQL) run(statement string) ([][]string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	cmd := exec.Command(p.binary, "-batch", "-csv", "-header", p.file)
	cmd.Stdin = strings.NewReader(statement + ";\n")
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Contains(string(out), "Error") {
		return nil, errors.New(strings.TrimSpace(string(out)))
	}
	return csv.NewReader(strings.NewReader(string(out))).ReadAll()
}

func (p *proxySQL) answer(statement string) ([]string, [][]string, error) {
	p.mu.Lock()
	p.log = append(p.log, statement)
	p.mu.Unlock()
	switch statement {
	case "LOAD MYSQL SERVERS TO RUNTIME":
		statement = loadRuntime
	case "LOAD MYSQL VARIABLES TO RUNTIME":
		statement = loadRuntimeVariables
	}
	rows, err := p.run(strings.ReplaceAll(statement, " disk.", " disk_"))
	if err != nil || len(rows) == 0 {
		// The program prints no header where there are no rows.
		if err == nil && strings.HasPrefix(statement, "SELECT hostname, port") {
			return []string{"hostname", "port", "status", "comment"}, nil, nil
		}
		if err == nil && strings.HasPrefix(statement, "SELECT variable_name") {
			return []string{"name"}, nil, nil
		}
		if err == nil && strings.HasPrefix(statement, "SELECT ") {
			return []string{"id"}, nil, nil
		}
		return nil, nil, err
	}
	return rows[0], rows[1:], nil
}

// leadsTo are the servers of a hostgroup that get connections.
func (p *proxySQL) leadsTo(t testing.TB, group int) string {
	t.Helper()
	rows, err := p.run(fmt.Sprintf("SELECT hostname || ':' || port FROM runtime_mysql_servers "+
		"WHERE hostgroup_id=%d AND status IN ('ONLINE','SHUNNED') ORDER BY 1", group))
	require.NoError(t, err)
	var out []string
	for i, r := range rows {
		if i > 0 {
			out = append(out, r[0])
		}
	}
	return strings.Join(out, " ")
}

func TestProxySQL(t *testing.T) {
	p := newProxySQL(t, "(10,'db1',3306,'OFFLINE_HARD',77), (10,'db2',3306,'OFFLINE_HARD',77), (20,'db1',3306,'ONLINE',5)")
	becomes := func(want string) {
		t.Helper()
		suite.Eventually(suite.Safety(t), func(t testing.TB) bool { return p.leadsTo(t, 10) == want }, time.Minute, 20*time.Millisecond)
		require.Equal(t, "db1:3306", p.leadsTo(t, 20), "other hostgroups are left alone")
	}
	src := newChanging(leader("m1"))
	src.view.Monitor.Timing.IntervalMS = 100
	src.view.Primary.Address = "db1:3306"
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		Drive(ctx, src, ProxySQL{Address: p.server.Addr(), User: "admin", Password: "secret", Writer: 10}, zerolog.Nop(), NewCounters())
	}()
	becomes("db1:3306")
	require.Equal(t, "77", p.sql("SELECT max_connections FROM runtime_mysql_servers WHERE hostgroup_id=10 AND hostname='db1'")[1][0], "what an operator has set stays")
	src.set(func(v *monitor.View) { v.Primary = &monitor.Endpoint{Name: "s2", Address: "db2:3306"} })
	becomes("db2:3306")
	src.set(func(v *monitor.View) { v.Primary = nil })
	becomes("")
	// One that ProxySQL has not known.
	src.set(func(v *monitor.View) { v.Primary = &monitor.Endpoint{Name: "s3", Address: "[fd00::3]:3307"} })
	becomes("fd00::3:3307")
	// A restart brings back what was on the disk, which nothing was written to.
	p.restart()
	becomes("fd00::3:3307")
	// So does somebody who loads it.
	p.sql("UPDATE mysql_servers SET status='ONLINE' WHERE hostgroup_id=10; " + loadRuntime)
	becomes("fd00::3:3307")
	require.Equal(t, "3", p.sql("SELECT COUNT(*) FROM disk_mysql_servers")[1][0])
	cancel()
	<-done
	becomes("")
}

func TestProxySQLRefuses(t *testing.T) {
	p := newProxySQL(t, "(10,'db1',3306,'ONLINE',77)")
	at := ProxySQL{Address: p.server.Addr(), User: "admin", Writer: 10}
	_, err := at.Lead(t.Context(), "unix:/run/mysqld.sock")
	require.ErrorContains(t, err, "no address that ProxySQL could use")
	require.Empty(suite.Safety(t), p.leadsTo(t, 10), "it does not go on leading elsewhere")
	changed, err := at.Lead(t.Context(), "db1:3306")
	require.NoError(t, err)
	require.True(t, changed)
	before := len(p.log)
	changed, err = at.Lead(t.Context(), "db1:3306")
	require.NoError(t, err)
	require.False(t, changed)
	for _, s := range p.log[before:] {
		require.True(t, strings.HasPrefix(s, "SELECT "), s)
	}
	_, err = at.Lead(t.Context(), "it's:1")
	require.NoError(t, err)
	require.Equal(suite.Safety(t), "it's:1", p.leadsTo(t, 10))

	p.sql("INSERT INTO runtime_mysql_replication_hostgroups VALUES (5, 10)")
	_, err = at.Lead(t.Context(), "db2:3306")
	require.ErrorContains(t, err, "ProxySQL itself moves servers into and out of hostgroup 10, by read_only: DELETE FROM mysql_replication_hostgroups WHERE 10 IN")
	p.server.Stop()
	_, err = at.Lead(t.Context(), "db1:3306")
	require.ErrorContains(t, err, "refused")
	require.NotContains(t, err.Error(), "secret")
}

func TestProxySQLCluster(t *testing.T) {
	p := newProxySQL(t, "(10,'db1',3306,'ONLINE',77)")
	at := ProxySQL{Address: p.server.Addr(), User: "admin", Writer: 10}
	p.sql("INSERT INTO runtime_proxysql_servers VALUES ('site-b')")
	_, err := at.Lead(t.Context(), "")
	require.ErrorContains(t, err, "SET admin-cluster_mysql_servers_diffs_before_sync=0")
	require.Equal(suite.Safety(t), "db1:3306", p.leadsTo(t, 10), "a stopping daemon must not take every site offline")
	p.sql("UPDATE runtime_global_variables SET variable_value='0' WHERE variable_name LIKE 'admin-%'")
	_, err = at.Lead(t.Context(), "db2:3306")
	require.NoError(t, err)
	require.Equal(suite.Safety(t), "db2:3306", p.leadsTo(t, 10))
}

func TestProxySQLReaders(t *testing.T) {
	p := newProxySQL(t, "(0,'db2',3306,'OFFLINE_HARD',77)")
	src := newChanging(monitor.View{Primary: &monitor.Endpoint{Name: "s1", Address: "db1:3306"}, ValidForMS: 1000})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer func() { cancel(); running.Wait() }()
	running.Go(func() {
		Drive(ctx, src, ProxySQL{Address: p.server.Addr(), User: "admin", Writer: 10, Reader: new(0)}, zerolog.Nop(), NewCounters())
	})
	for _, c := range []struct{ s2, s3, want string }{
		{"Replica", "Replica", "[[OFFLINE_SOFT] [ONLINE] [ONLINE]]"},
		{"Replica", "Read-only Running", "[[OFFLINE_SOFT] [ONLINE] [OFFLINE_HARD]]"}, // a former primary that follows nobody
		{"Replica Lagging", "Replica Drained", "[[ONLINE] [OFFLINE_SOFT] [OFFLINE_SOFT]]"},
		{"Replica Maintenance", "Replica", "[[OFFLINE_SOFT] [OFFLINE_HARD] [ONLINE]]"},
	} {
		src.set(func(v *monitor.View) {
			v.Servers = []monitor.ServerView{
				{Name: "s2", Address: "db2:3306", State: strings.Fields(c.s2)}, {Name: "s3", Address: "db3:3306", State: strings.Fields(c.s3)},
			}
		})
		suite.Eventually(t, func(t testing.TB) bool {
			rows, err := p.run("SELECT COALESCE(r.status,'OFFLINE_HARD') FROM mysql_servers LEFT JOIN runtime_mysql_servers r " +
				"USING (hostgroup_id, hostname) WHERE hostgroup_id=0 ORDER BY hostname")
			require.NoError(t, err)
			return fmt.Sprint(rows[1:]) == c.want
		}, time.Minute, 50*time.Millisecond, "%+v", c)
		require.Equal(suite.Safety(t), "db1:3306", p.leadsTo(t, 10))
	}
	require.Equal(t, "77", p.sql("SELECT max_connections FROM mysql_servers WHERE hostname='db2'")[1][0])
	cancel()
	running.Wait()
	require.Empty(t, p.leadsTo(t, 0))
}
