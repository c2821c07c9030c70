package sim

import (
	"context"
	"crypto/tls"
	"database/sql"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/test/memnet"
	"github.com/lockstep-ha/lockstep/internal/util/boottime"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// connectionCases have the faults that need package backend, which the simulation replaces.
var connectionCases = []verdictCase[*wireScene]{
	{"access_denied", "replica_unobserved", refuseLogins(sqlcode.HostNotPrivileged)},
	{"too_many_connections", "replica_unobserved", refuseLogins(sqlcode.ConCount)},
	{"name_resolution", "replica_unobserved", reconnectOver(wirePath{dialError: &net.DNSError{Err: "no such host", IsNotFound: true}})},
	{"tls", "replica_unobserved", func(c *wireScene) {
		c.restartMonitor(func() { c.cfg.Servers[2].TLS = &tls.Config{ServerName: "s3"} })
	}},
	{"probe_failed", "probe_failed", func(c *wireScene) { c.Servers[2].Garble("Gtid_IO_Pos") }},
	{"proxy", "replica_unobserved", rewriteQueries(`CONNECTION_ID\(\)`, "4711")},
	{"wait_timeout", "replica_unobserved", rewriteQueries("@@session.wait_timeout", "28800")},
	{"unsupported", "replica_unobserved", func(c *wireScene) {
		c.restartMonitor(func() { c.Servers[2].SetVariable("wsrep_on", "1") })
	}},
	{"other_cluster", "replica_unobserved", func(c *wireScene) {
		stamp := `{"cluster_id":"other","addresses":["` + c.Servers[2].Addr() + `"]}`
		rewriteQueries(`.*name='identity'.*`, "SELECT '"+stamp+"'")(c)
	}},
	{"no_new_connections", stillReady, func(c *wireScene) { c.stallLogins(c.Servers[0]) }},
	{"no_new_connections", "no_new_connections", func(c *wireScene) { c.stallLogins(c.Servers[2]) }},
	{"idle_closed", stillReady, func(c *wireScene) { c.closeIdleConnections(c.Servers[0]) }},
	{"idle_closed", "idle_closed", func(c *wireScene) { c.closeIdleConnections(c.Servers[2]) }},
	{"forged_primary_lock", stillReady, func(c *wireScene) { c.holdLock("app", locks.DefaultPrimaryLock, c.Servers[1:]...) }},
	{"forged_primary_lock", "forged_primary_lock", func(c *wireScene) {
		c.restartMonitor(func() { c.holdLock("app", locks.DefaultPrimaryLock, c.Servers[0]) })
		c.pass(5 * time.Second)
		c.cfg.Name = "m2" // only a secondary needs that lock to find the primary
		c.startMonitor()
	}},
	{"displaced_monitor", "auto_failover_off", func(c *wireScene) {
		c.restartMonitor(func() {
			c.cfg.Policy.AutoFailover, c.cfg.TrustedLockUsers = false, []string{"maxscale"}
			c.holdLock("maxscale", locks.DefaultServerLock, c.Servers...)
		})
		c.pass(5 * time.Second)
		for _, s := range c.Servers {
			s.Kill(s.Owner(locks.DefaultServerLock))
		}
	}},
	{"fence_failed", "no_acknowledger", func(c *wireScene) {
		c.crashPrimary()
		c.pass(10 * time.Second)
		c.do(func() { c.c.servers[0].cnf.readOnly = false })
		for range 100 {
			c.Servers[0].Fail("GLOBAL read_only=", sqlcode.LockWaitTimeout)
		}
		require.NoError(c.t, c.Boot(0))
	}},
}

func TestVerdictOnFaultsOfConnections(t *testing.T) {
	t.Parallel()
	boottime.AllowVirtual()
	for _, x := range connectionCases {
		t.Run(x.name(), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { x.run(t, newWireScene(t)) })
		})
	}
}

// reconnectOver ends the connections to s3, and gives the new ones another path.
func reconnectOver(path wirePath) func(*wireScene) {
	return func(c *wireScene) {
		c.paths[c.Servers[2].Addr()].Store(&path)
		c.network.Sever(c.Servers[2].Addr())
	}
}

func refuseLogins(code uint16) func(*wireScene) { return reconnectOver(wirePath{refusal: code}) }

// rewriteQueries is a proxy that replaces the matches of a pattern with a shorter text.
func rewriteQueries(from, to string) func(*wireScene) {
	return reconnectOver(wirePath{from: regexp.MustCompile(from), to: to})
}

// wireScene is a complete monitor that speaks the protocol to three servers in memory.
type wireScene struct {
	*Live
	t           *testing.T
	network     memnet.Network
	paths       map[string]*atomic.Pointer[wirePath]
	cfg         monitor.Config
	monitor     *monitor.Monitor
	stopMonitor func()
}

// wirePath is what happens to new connections to one server.
type wirePath struct {
	dialError error
	refusal   uint16 // the error that replaces the greeting
	stalled   bool
	from      *regexp.Regexp
	to        string
	idleLimit time.Duration
}

func newWireScene(t *testing.T) *wireScene {
	c := &wireScene{t: t, paths: map[string]*atomic.Pointer[wirePath]{}, cfg: monitor.Config{
		Name: "m1", ClusterID: "0123456789abcdef", User: "monitor", Interval: time.Second, Timeout: 2 * time.Second,
		Policy: operation.Policy{ReplicationUser: "repl", AutoFailover: true, AutoRejoin: true, EnforceReadOnly: true, FailoverBlock: -1}}}
	var err error
	c.Live, err = StartLive(3, c.network.Listen)
	require.NoError(t, err)
	for i, s := range c.Servers {
		c.cfg.Servers = append(c.cfg.Servers, monitor.ServerConfig{Name: fmt.Sprint("s", i+1), Address: s.Addr()})
		c.paths[s.Addr()] = new(atomic.Pointer[wirePath])
		c.paths[s.Addr()].Store(&wirePath{})
	}
	t.Cleanup(func() {
		c.pass(time.Minute) // stalled logins time out
		c.Close()
		c.network.Close()
	})
	c.startMonitor()
	return c
}

func (c *wireScene) startMonitor() {
	m, err := monitor.New(c.cfg, monitor.WithDialer(c.dial))
	require.NoError(c.t, err)
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = m.Run(ctx) }) // it cannot release the locks on a broken server
	c.monitor, c.stopMonitor = m, func() { cancel(); running.Wait() }
	c.t.Cleanup(c.stopMonitor)
}

func (c *wireScene) restartMonitor(meanwhile func()) {
	c.stopMonitor()
	meanwhile()
	c.startMonitor()
}

func (*wireScene) pass(d time.Duration) { time.Sleep(d) }

func (c *wireScene) view() monitor.View { return c.monitor.View() }

func (c *wireScene) crashPrimary() { c.Crash(0) }

func (c *wireScene) confirmsWriteOn(server string) bool {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
	defer cancel()
	_, err := c.logIn("app", c.Servers[c.c.byName(server).index]).ExecContext(ctx, "INSERT INTO t VALUES (1)")
	return err == nil
}

func (c *wireScene) logIn(user string, s *fakedb.Server) *sql.DB {
	cfg := mysql.NewConfig()
	cfg.User, cfg.Addr, cfg.DialFunc = user, s.Addr(), c.dial
	connector, err := mysql.NewConnector(cfg)
	require.NoError(c.t, err)
	db := sql.OpenDB(connector)
	c.t.Cleanup(func() { _ = db.Close() })
	return db
}

func (c *wireScene) holdLock(user, lock string, servers ...*fakedb.Server) {
	for _, s := range servers {
		_, err := c.logIn(user, s).ExecContext(c.t.Context(), "DO GET_LOCK('"+lock+"',1)")
		require.NoError(c.t, err)
	}
}

func (c *wireScene) stallLogins(s *fakedb.Server) { c.paths[s.Addr()].Store(&wirePath{stalled: true}) }

func (c *wireScene) closeIdleConnections(s *fakedb.Server) {
	if runtime.GOOS != "linux" {
		c.t.Skip("a monitor notices the end of an idle connection only on Linux")
	}
	c.paths[s.Addr()].Store(&wirePath{idleLimit: 700 * time.Millisecond})
	c.network.Sever(s.Addr())
}

func (c *wireScene) dial(ctx context.Context, _, address string) (net.Conn, error) {
	path := c.paths[address].Load()
	if path.dialError != nil {
		return nil, path.dialError
	}
	if path.stalled {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	conn, err := c.network.Dial(ctx, netip.MustParseAddrPort(address), 100*time.Microsecond)
	if err != nil {
		return nil, err
	}
	return &pathConn{Conn: conn, path: path}, nil
}

type pathConn struct {
	*memnet.Conn
	path   *wirePath
	writes atomic.Int64
}

func (c *pathConn) Read(b []byte) (int, error) {
	if code := c.path.refusal; code != 0 {
		return copy(b, []byte{5, 0, 0, 0, 0xff, byte(code), byte(code >> 8), 'n', 'o'}), nil
	}
	return c.Conn.Read(b)
}

func (c *pathConn) Write(b []byte) (int, error) {
	if n := c.writes.Add(1); c.path.idleLimit > 0 {
		time.AfterFunc(c.path.idleLimit, func() {
			if c.writes.Load() == n {
				_, _ = c.Conn.Write([]byte{1, 0, 0, 0, 1}) // COM_QUIT has the server hang up
			}
		})
	}
	if c.path.from != nil {
		const header = 5
		pad := func(match []byte) []byte { return fmt.Appendf(nil, "%-*s", len(match), c.path.to) }
		b = append(b[:header:header], c.path.from.ReplaceAllFunc(b[header:], pad)...)
	}
	return c.Conn.Write(b)
}
