package main

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// portsDaemon is the monitors and ports of one daemon.
type portsDaemon struct {
	*group
	t           *testing.T
	cluster     *testdb.Cluster
	write, read string
	timeout     string
	stop        func()
}

func startPorts(t *testing.T, c *testdb.Cluster, keys string) *portsDaemon {
	return startPortsWithTimeout(t, c, keys, "3s")
}

// startPatientPorts has a lease that survives a busy machine.
func startPatientPorts(t *testing.T, c *testdb.Cluster, keys string) *portsDaemon {
	return startPortsWithTimeout(t, c, keys, "5s")
}

func startPortsWithTimeout(t *testing.T, c *testdb.Cluster, keys, timeout string) *portsDaemon {
	ctx, cancel := context.WithCancel(t.Context())
	d := &portsDaemon{group: newGroup(ctx, zerolog.Nop()), t: t, cluster: c, write: testdb.FreeAddr(t), read: testdb.FreeAddr(t), timeout: timeout}
	d.stop = sync.OnceFunc(func() { cancel(); d.wait() })
	t.Cleanup(d.stop)
	require.NoError(t, d.reload(keys))
	return d
}

func (d *portsDaemon) reload(keys string) error {
	text := configText(d.cluster, fmt.Sprintf("write_listen = %q\nread_listen = %q\n%s", d.write, d.read, keys))
	return d.apply(parse(d.t, regexp.MustCompile(`(?m)^timeout = .*`).ReplaceAllString(text, fmt.Sprintf("timeout = %q", d.timeout))))
}

// connectTo returns one connection that does not reconnect.
func connectTo(t testing.TB, address string, options ...mysql.Option) (*sql.Conn, error) {
	cfg := mysql.NewConfig()
	cfg.Addr, cfg.User, cfg.Passwd, cfg.Logger = address, testdb.AppUser, testdb.AppPassword, &mysql.NopLogger{}
	require.NoError(t, cfg.Apply(options...))
	connector, err := mysql.NewConnector(cfg)
	require.NoError(t, err)
	db := sql.OpenDB(connector)
	t.Cleanup(func() { _ = db.Close() })
	return db.Conn(t.Context())
}

// asker connects, and returns a function that selects one value on that connection.
func asker(t *testing.T, address string, options ...mysql.Option) func(expression string) string {
	conn, err := connectTo(t, address, options...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return func(expression string) (value string) {
		require.NoError(t, conn.QueryRowContext(t.Context(), "SELECT "+expression).Scan(&value))
		return value
	}
}

func TestPortsSurviveReloadAndHandover(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{})
	first := startPorts(t, c, "")
	require.Equal(suite.Safety(t), "1", asker(t, first.write)("@@server_id"))
	d := startPorts(t, c, "")
	writer, reader := asker(t, d.write), asker(t, d.read)
	intact := func() {
		require.Equal(suite.Safety(t), "1", writer("@@server_id"))
		require.Equal(t, "1", reader("@@read_only+0"))
	}
	intact()

	first.stop()
	require.Eventually(t, func() bool { return d.monitors()[0].View().Monitor.PrimaryLockHeld }, time.Minute, 10*time.Millisecond)
	intact()

	before, old := d.monitors()[0], d.write
	d.write = testdb.FreeAddr(t)
	require.NoError(t, d.reload("failcount = 33"))
	require.NotSame(t, before, d.monitors()[0])
	intact()
	_, err := connectTo(t, old)
	require.ErrorContains(t, err, "connection refused")

	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	old, d.write = d.write, taken.Addr().String()
	require.ErrorContains(t, d.reload(""), "cannot listen on cluster.main.write_listen")
	require.Equal(suite.Safety(t), "1", asker(t, old)("@@server_id"), "a failed reload leaves the port open")
	intact()

	registry := prometheus.NewRegistry()
	registry.MustRegister(d.ports)
	require.NoError(t, testutil.GatherAndCompare(registry, strings.NewReader(`
# HELP lockstep_port_connections Open client connections, including those that wait.
# TYPE lockstep_port_connections gauge
lockstep_port_connections{cluster="main",port="read"} 1
lockstep_port_connections{cluster="main",port="write"} 2
`), "lockstep_port_connections"))
}

func TestWritePortFollowsAFailover(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Operate: true, ExtraArgs: testdb.SemiSyncArgs()}})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	require.NoError(t, c.EnableSemiSync(ctx))
	c.Primary().MustExec(t, testdb.WriterTable(""))
	d := startPorts(t, c, fmt.Sprintf("auto_failover = true\nreplication_user = %q\nreplication_password = %q",
		testdb.ReplUser, testdb.ReplPassword))
	w := testdb.StartWriter(ctx, func() (string, bool) { return d.write, true }, testdb.WriterOptions{Clients: 2})
	require.NoError(t, w.WaitAcked(ctx, 50))
	require.NoError(t, c.Primary().Kill())
	require.NoError(t, w.WaitAcked(ctx, 50))
	w.Stop()
	promoted := map[string]*testdb.Server{"2": c.Servers[1], "3": c.Servers[2]}[asker(t, d.write)("@@server_id")]
	lost, twice, _, err := w.Check(ctx, promoted)
	require.NoError(suite.Safety(t), err)
	require.Empty(suite.Safety(t), lost)
	require.Empty(suite.Safety(t), twice)
}

func TestPortsWithTLSAndProxyProtocol(t *testing.T) {
	t.Parallel()
	cert, key := testcert.Write(t, t.TempDir(), 1)
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{Server: testdb.Options{ExtraArgs: []string{
		"--ssl-cert=" + cert, "--ssl-key=" + key, "--loose-proxy-protocol-networks=127.0.0.1", "--connect-timeout=20",
	}}})
	limits, err := portLogin(parse(t, configText(c, `tls = "required"`))[0])(t.Context(), c.Primary().Addr())
	require.NoError(t, err)
	require.Equal(t, 20*time.Second, limits.Timeout)

	suite.Linux(t, "a second loopback address")
	encrypted := func(cfg *mysql.Config) error {
		cfg.TLSConfig, cfg.DialFunc = "skip-verify", (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 5)}}).DialContext
		return nil
	}
	d := startPorts(t, c, "")
	require.Equal(t, "app@127.0.0.1", asker(t, d.write, encrypted)("USER()"))
	require.NoError(t, d.reload("proxy_protocol = true"))
	if c.Primary().MySQL() {
		_, err := connectTo(t, d.write)
		require.ErrorContains(t, err, "MySQL does not accept the PROXY protocol")
		return
	}
	require.Equal(t, "app@127.0.0.5", asker(t, d.write, encrypted)("USER()"))
	require.Len(t, asker(t, d.read)("REPEAT('x', 3000000)"), 3000000)

	require.NotContains(t, checkedFaults(t, c, `tls = "required"`), "proxy_protocol")
	c.Primary().MustExec(t, "SET GLOBAL proxy_protocol_networks=''")
	for _, keys := range []string{`tls = "required"`, `tls = "disabled"`} {
		require.Contains(t, checkedFaults(t, c, keys), "proxy_protocol", keys)
	}
}

// checkedFaults returns the codes that a new monitor with proxy_protocol reports after its background checks.
func checkedFaults(t *testing.T, c *testdb.Cluster, keys string) (codes []string) {
	cfg, err := wiring.Config(parse(t, configText(c, keys+"\nproxy_protocol = true\nwrite_listen = '127.0.0.1:1'"))[0], version)
	require.NoError(t, err)
	cfg.Passive, cfg.Timeout = true, 10*time.Second
	m, err := monitor.New(cfg)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { _ = m.Run(ctx) })
	require.Eventually(t, func() bool {
		v := m.View()
		return v.Tick > 1 && v.Servers[0].Version != "" && !v.Asking() // the checks begin after the first answer
	}, time.Minute, 20*time.Millisecond)
	for _, f := range m.View().Faults {
		codes = append(codes, f.Code)
	}
	return codes
}

func TestPortsWithStockClients(t *testing.T) {
	t.Parallel()
	const python, script = "/usr/bin/python3", `import sys, pymysql
c = pymysql.connect(host="127.0.0.1", port=int(sys.argv[3]), user=sys.argv[1], password=sys.argv[2]).cursor()
c.execute("SELECT 6*7")
print(c.fetchone()[0])`
	clients := [][]string{
		{testdb.Program(t, "mariadb", "mariadb-client"), "--no-defaults", "-h127.0.0.1", "-u" + testdb.AppUser, "-p" + testdb.AppPassword,
			"-NBe", "SELECT 6*7", "-P"},
		{python, "-c", script, testdb.AppUser, testdb.AppPassword},
	}
	if exec.Command(python, "-c", "import pymysql").Run() != nil {
		testdb.Lacking(t, "PyMySQL", "python3-pymysql")
	}
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{})
	d := startPorts(t, c, "")
	_, port, _ := net.SplitHostPort(d.write)
	allPrint := func(pattern string) {
		for _, client := range clients {
			out, _ := exec.Command(client[0], append(client[1:], port)...).CombinedOutput()
			require.Regexp(t, pattern, string(out))
		}
	}
	allPrint(`(?m)^42$`)
	require.NoError(t, d.reload(`hold_timeout = "0s"`))
	c.Primary().MustExec(t, "SET GLOBAL read_only=1")
	suite.Eventually(t, func(t testing.TB) bool {
		conn, err := connectTo(t, d.write)
		if err == nil {
			_ = conn.Close()
		}
		return err != nil
	}, time.Minute, 50*time.Millisecond)
	allPrint(`1105.*Lockstep: cluster main: no primary: .*read.only`)
}
