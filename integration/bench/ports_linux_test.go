package bench

import (
	"database/sql"
	"database/sql/driver"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

const (
	rounds          = 5
	roundSeconds    = 2
	idleConnections = 5000
)

const lockstepConfig = `[http]
listen = ""
[cluster.main]
user = "` + testdb.MonitorUser + `"
password = "` + testdb.MonitorPassword + `"
write_listen = "127.0.0.1:%d"
[[cluster.main.server]]
name = "s1"
address = "%s"
`

const haproxyConfig = `global
  maxconn 6000
listen write
  mode tcp
  timeout connect 3s
  timeout client 1h
  timeout server 1h
  bind 127.0.0.1:%d
  server s1 %s
`

// proxy is a running lockstepd or HAProxy.
type proxy struct {
	name      string
	port, pid int
}

func BenchmarkWritePort(b *testing.B) {
	haproxy, lockstepd := testdb.Program(b, "haproxy", "haproxy"), binaries.Current(b).Daemon()
	server := testdb.New(b, testdb.Options{MaxConnections: 2*idleConnections + 100,
		Accounts: []testdb.Account{{User: user, Password: password, Grants: []string{"ALL ON app.*"}}}})
	sysbench(b, "oltp_point_select", server.Port(), "prepare")
	proxies := [2]proxy{start(b, lockstepd, "--config", lockstepConfig, server), start(b, haproxy, "-f", haproxyConfig, server)}
	for _, threads := range []int{1, 16} {
		b.Run(fmt.Sprint("threads=", threads), func(b *testing.B) { throughput(b, proxies, threads) })
	}
	// The server would otherwise need a thread for each idle connection.
	require.NoError(b, server.Restart(b.Context(), "--thread-handling=pool-of-threads"))
	for _, p := range proxies {
		b.Run("idle/"+p.name, p.idle)
	}
}

// throughput alternates which proxy goes first, so that a drift of the machine's speed favors neither.
func throughput(b *testing.B, proxies [2]proxy, threads int) {
	var rates, costs [2][]float64
	var ratios []float64
	for round := range rounds {
		for _, i := range []int{round % 2, 1 - round%2} {
			before := processCPU(b, proxies[i].pid)
			out := sysbench(b, "oltp_point_select", proxies[i].port, fmt.Sprint("--threads=", threads), fmt.Sprint("--time=", roundSeconds), "run")
			rates[i] = append(rates[i], number(b, out, `queries:\s+\d+\s+\(([\d.]+)`))
			costs[i] = append(costs[i], float64((processCPU(b, proxies[i].pid)-before).Microseconds())/number(b, out, `queries:\s+(\d+)`))
		}
		ratios = append(ratios, rates[0][round]/rates[1][round])
	}
	b.Logf("lockstepd/haproxy by round: %.2f", ratios)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(ratios), "ratio")
	for i, p := range proxies {
		b.ReportMetric(median(rates[i]), p.name+"-queries/s")
		b.ReportMetric(median(costs[i]), p.name+"-cpu-µs/query")
	}
}

// BenchmarkNewConnections has clients open a connection for each query, as PHP does. The ratios compare CPU time.
func BenchmarkNewConnections(b *testing.B) {
	program := testdb.Program(b, "haproxy", "haproxy")
	cert, key := testcert.Write(b, b.TempDir(), 1)
	c := served(b, 3, "--ssl-cert="+cert, "--ssl-key="+key)
	haproxy := start(b, program, "-f", haproxyConfig, c.Primary())
	write := proxy{port: c.writePort, pid: c.daemon.Process.Pid}
	read := proxy{port: int(number(b, c.config, `read_listen = ".*:(\d+)"`)), pid: write.pid}
	for _, encrypted := range []bool{false, true} {
		for _, clients := range []int{1, 16} {
			b.Run(fmt.Sprintf("tls=%t/clients=%d", encrypted, clients), func(b *testing.B) {
				visitors{clients, encrypted}.compare(b, haproxy, write, read)
			})
		}
	}
}

// visitors are clients that send one query on each connection.
type visitors struct {
	clients   int
	encrypted bool
}

// compare charges a port with the daemon's CPU time less what monitoring costs, which shows while the clients use HAProxy.
func (v visitors) compare(b *testing.B, haproxy, write, read proxy) {
	var monitoring, haproxyCosts, writeCosts, readCosts []float64
	for range rounds {
		before := processCPU(b, write.pid)
		haproxyCosts = append(haproxyCosts, v.cost(b, haproxy, 0))
		base := processCPU(b, write.pid) - before
		monitoring = append(monitoring, base.Seconds()/roundSeconds)
		writeCosts, readCosts = append(writeCosts, v.cost(b, write, base)), append(readCosts, v.cost(b, read, base))
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(monitoring), "monitoring-cores")
	b.ReportMetric(median(haproxyCosts), "haproxy-cpu-µs/connection")
	b.ReportMetric(median(writeCosts), "lockstepd-cpu-µs/connection")
	b.ReportMetric(median(writeCosts)/median(haproxyCosts), "ratio")
	b.ReportMetric(median(readCosts)/median(haproxyCosts), "read-port-ratio")
}

// cost runs one round, and returns the proxy's CPU time beyond base, in microseconds for each connection.
func (v visitors) cost(b *testing.B, p proxy, base time.Duration) float64 {
	dsn := p.dsn()
	if v.encrypted {
		dsn += "?tls=skip-verify"
	}
	db, err := sql.Open("mysql", dsn)
	require.NoError(b, err)
	defer db.Close()
	db.SetConnMaxLifetime(time.Nanosecond) // no connection is used twice
	var queries atomic.Int64
	var group errgroup.Group
	before, end := processCPU(b, p.pid), time.Now().Add(roundSeconds*time.Second)
	for range v.clients {
		group.Go(func() (err error) {
			for ; err == nil && time.Now().Before(end); queries.Add(1) {
				err = db.QueryRowContext(b.Context(), "SELECT 1").Scan(new(int))
			}
			return err
		})
	}
	require.NoError(b, group.Wait())
	spent := processCPU(b, p.pid) - before - base
	require.Equal(b, queries.Load(), db.Stats().MaxLifetimeClosed)
	return float64(spent.Microseconds()) / float64(queries.Load())
}

// idle reports the peak resident memory of the whole process with logged-in, idle connections.
func (p proxy) idle(b *testing.B) {
	for range idleConnections {
		c, err := p.connect()
		require.NoError(b, err)
		b.Cleanup(func() { _ = c.Close() })
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(peakMB(b, p.pid), "MB")
}

func start(b *testing.B, program, flag, config string, server *testdb.Server) proxy {
	p, path := proxy{name: filepath.Base(program), port: testdb.FreePort(b)}, filepath.Join(b.TempDir(), "config")
	require.NoError(b, os.WriteFile(path, fmt.Appendf(nil, config, p.port, server.Addr()), 0o600))
	cmd := exec.Command(program, flag, path)
	cmd.Env = []string{} // no GOGC or other tuning
	require.NoError(b, testdb.StartTied(cmd))
	b.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	p.pid = cmd.Process.Pid
	p.await(b)
	return p
}

// await returns once a client can log in.
func (p proxy) await(b *testing.B) {
	require.Eventually(b, func() bool {
		c, err := p.connect()
		return err == nil && c.Close() == nil
	}, time.Minute, 50*time.Millisecond, p.name)
}

func (p proxy) connect() (driver.Conn, error) { return mysql.MySQLDriver{}.Open(p.dsn()) }

func (p proxy) dsn() string { return fmt.Sprintf("%s:%s@tcp(127.0.0.1:%d)/", user, password, p.port) }
