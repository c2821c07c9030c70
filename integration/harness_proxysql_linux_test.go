// Helpers that run a real ProxySQL, and clients behind it.

package integration

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// proxySQLEnv names the program. Debian has no package of it, so the tests skip without it, also in CI.
const proxySQLEnv = "LOCKSTEP_PROXYSQL"

type proxySQL struct {
	admin           *sql.DB
	adminAddr, addr string
}

// startProxySQL runs ProxySQL with its defaults, except that statements wait for a server as long as a busy machine needs.
// have_compress is a default too, but ProxySQL's sample file names it, which makes mysql-server_capabilities look pending.
func startProxySQL(t *testing.T) *proxySQL {
	t.Helper()
	p, dir := &proxySQL{adminAddr: testdb.FreeAddr(t), addr: testdb.FreeAddr(t)}, t.TempDir()
	config := filepath.Join(dir, "proxysql.cnf")
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, `admin_variables={ admin_credentials="admin:proxy-secret" mysql_ifaces=%q }
mysql_variables={ interfaces=%q connect_timeout_server_max=120000 have_compress=true }
`, p.adminAddr, p.addr), 0o600))
	var log strings.Builder
	cmd := exec.CommandContext(context.Background(), os.Getenv(proxySQLEnv), "--foreground", "--no-version-check", "-c", config, "-D", dir)
	cmd.Stdout, cmd.Stderr = &log, &log
	require.NoError(t, testdb.StartTied(cmd))
	var err error
	p.admin, err = sql.Open("mysql", "admin:proxy-secret@tcp("+p.adminAddr+")/")
	require.NoError(t, err)
	t.Cleanup(func() {
		_ = p.admin.Close()
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			complaints := regexp.MustCompile(`(?m)^.*\[(ERROR|WARNING)\].*$`).FindAllString(log.String(), 100)
			t.Logf("ProxySQL at %s:\n%s", p.addr, strings.Join(complaints, "\n"))
		}
	})
	suite.Eventually(t, func(t testing.TB) bool {
		_, err := p.admin.ExecContext(t.Context(), "SELECT 1")
		return err == nil
	}, time.Minute, 100*time.Millisecond, "ProxySQL starts")
	return p
}

func (p *proxySQL) run(t *testing.T, script string) {
	t.Helper()
	for statement := range strings.SplitSeq(script, ";") {
		if statement = strings.TrimSpace(statement); statement != "" {
			_, err := p.admin.ExecContext(t.Context(), statement)
			require.NoError(t, err, statement)
		}
	}
}

// followManual runs the statements of the manual, with the addresses of these servers.
func (p *proxySQL) followManual(t *testing.T, addresses []string) {
	t.Helper()
	page, err := os.ReadFile("../docs/connect/proxies.md")
	require.NoError(t, err)
	recipe := regexp.MustCompile("(?s)\n## ProxySQL\n.*?```sql\n(.*?)```").FindSubmatch(page)
	require.NotNil(t, recipe)
	replace := []string{"'PASSWORD'", "'" + testdb.AppPassword + "'"}
	for i, address := range addresses {
		host, port := splitAddr(t, address)
		replace = append(replace, fmt.Sprintf("'db%d', 3306", i+1), fmt.Sprintf("'%s', %s", host, port))
	}
	p.run(t, strings.NewReplacer(replace...).Replace(string(recipe[1])))
}

// count returns the number of servers that a condition selects from those in use.
func (p *proxySQL) count(t testing.TB, condition string) (n int) {
	t.Helper()
	require.NoError(t, p.admin.QueryRowContext(t.Context(),
		"SELECT COUNT(*) FROM runtime_mysql_servers WHERE status<>'OFFLINE_HARD' AND "+condition).Scan(&n))
	return n
}

// Every increment has a counter of its own, so that one with an unknown outcome cannot hide one that is lost or repeated.
const (
	countersTable = "CREATE TABLE app.counters (client INT, attempt INT, n INT, PRIMARY KEY (client, attempt))"
	increment     = "INSERT INTO app.counters VALUES (%v, %v, 1) ON DUPLICATE KEY UPDATE n=n+1"
	// slowRead is nearly always under way. A query rule sends it to the readers.
	slowRead = "SELECT SLEEP(0.1)"
)

// incrementWays are the ways of writing that ProxySQL treats differently.
var incrementWays = []func(ctx context.Context, conn *sql.Conn, client, attempt int) error{
	func(ctx context.Context, conn *sql.Conn, client, attempt int) error {
		_, err := conn.ExecContext(ctx, fmt.Sprintf(increment, client, attempt))
		return err
	},
	func(ctx context.Context, conn *sql.Conn, client, attempt int) error {
		_, err := conn.ExecContext(ctx, fmt.Sprintf(increment, "?", "?"), client, attempt)
		return err
	},
	func(ctx context.Context, conn *sql.Conn, client, attempt int) error {
		for _, statement := range []string{"BEGIN", fmt.Sprintf(increment, client, attempt), "COMMIT"} {
			if _, err := conn.ExecContext(ctx, statement); err != nil {
				return err
			}
		}
		return nil
	},
}

// proxyClient repeats one request, and never an attempt that has failed. Only done may be read while it runs.
type proxyClient struct {
	done      atomic.Int64
	confirmed []int
	failures  []error
}

func (c *proxyClient) run(ctx context.Context, stop *atomic.Bool, db *sql.DB, request func(*sql.Conn, int) error) {
	for attempt := 0; !stop.Load() && ctx.Err() == nil; attempt++ {
		conn, err := db.Conn(ctx)
		if err == nil {
			for err = request(conn, attempt); err == nil && !stop.Load(); err = request(conn, attempt) {
				c.confirm(attempt)
				attempt++
			}
			_ = conn.Close()
		}
		if err == nil {
			c.confirm(attempt)
			continue
		}
		c.failures = append(c.failures, err)
		time.Sleep(20 * time.Millisecond)
	}
}

func (c *proxyClient) confirm(attempt int) {
	c.confirmed = append(c.confirmed, attempt)
	c.done.Add(1)
}

// proxyLoad is six writers and two readers on each ProxySQL.
type proxyLoad struct {
	writers, readers []*proxyClient
	stopping         atomic.Bool
	running          sync.WaitGroup
}

func startProxyLoad(t *testing.T, proxies []*proxySQL) *proxyLoad {
	t.Helper()
	l, ctx := &proxyLoad{}, t.Context()
	for _, p := range proxies {
		db, err := sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/app", testdb.AppUser, testdb.AppPassword, p.addr))
		require.NoError(t, err)
		db.SetMaxIdleConns(0) // a session that has failed is not used again
		t.Cleanup(func() { _ = db.Close() })
		start := func(request func(*sql.Conn, int) error) *proxyClient {
			c := &proxyClient{}
			l.running.Go(func() { c.run(ctx, &l.stopping, db, request) })
			return c
		}
		for range 2 {
			for _, way := range incrementWays {
				id := len(l.writers)
				l.writers = append(l.writers, start(func(conn *sql.Conn, attempt int) error { return way(ctx, conn, id, attempt) }))
			}
			l.readers = append(l.readers, start(func(conn *sql.Conn, _ int) error {
				_, err := conn.ExecContext(ctx, slowRead)
				return err
			}))
		}
	}
	t.Cleanup(l.stop)
	return l
}

func (l *proxyLoad) stop() {
	l.stopping.Store(true)
	l.running.Wait()
}

// goesOn waits until every client has succeeded a few more times.
func (l *proxyLoad) goesOn(t *testing.T) {
	t.Helper()
	clients := slices.Concat(l.writers, l.readers)
	var before []int64
	for _, c := range clients {
		before = append(before, c.done.Load())
	}
	for i, c := range clients {
		suite.Eventually(t, func(testing.TB) bool { return c.done.Load() >= before[i]+5 }, 2*time.Minute, poll, "client %d goes on", i)
	}
}

// verify stops the clients, requires that the primary has each confirmed increment and none twice, and returns the clients' errors.
func (l *proxyLoad) verify(t *testing.T, primary *testdb.Server) (failures []error) {
	t.Helper()
	l.stop()
	var lost, twice int
	for id, c := range l.writers {
		var rows []struct{ Attempt, N int }
		require.NoError(t, primary.Root().SelectContext(t.Context(), &rows, "SELECT attempt, n FROM app.counters WHERE client=?", id))
		applied := map[int]bool{}
		for _, r := range rows {
			applied[r.Attempt] = true
			twice += r.N - 1
		}
		for _, attempt := range c.confirmed {
			if !applied[attempt] {
				lost++
			}
		}
		t.Logf("client %d: %d confirmed, %d unknown, %d applied", id, len(c.confirmed), len(c.failures), len(rows))
	}
	require.Zero(suite.Safety(t), lost, "confirmed increments are lost")
	require.Zero(suite.Safety(t), twice, "increments were applied twice")
	for _, c := range slices.Concat(l.writers, l.readers) {
		failures = append(failures, c.failures...)
	}
	return failures
}
