package bench

import (
	"database/sql/driver"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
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

func (p proxy) connect() (driver.Conn, error) {
	return mysql.MySQLDriver{}.Open(fmt.Sprintf("%s:%s@tcp(127.0.0.1:%d)/", user, password, p.port))
}
