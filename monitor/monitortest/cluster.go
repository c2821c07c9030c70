package monitortest

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/test/memnet"
	"github.com/lockstep-ha/lockstep/internal/test/sim"
	"github.com/lockstep-ha/lockstep/internal/util/boottime"
)

const (
	maxServers = 9
	// roundTrip is too short to notice in real time. In virtual time, it puts each answer after its question.
	roundTrip = 2 * time.Microsecond
)

// clusters numbers the clusters of the process.
var clusters atomic.Int64

// Cluster is a set of MariaDB servers in memory. Its methods are safe for concurrent use. A method that takes the name of
// a server panics if the cluster has no such server.
type Cluster struct {
	names   []string
	network memnet.Network
	live    *sim.Live
	// driverNetwork is the name under which go-sql-driver/mysql knows Dial.
	driverNetwork string
	// open ends with Close.
	open     context.Context
	stop     context.CancelFunc
	monitors sync.WaitGroup
	// configs counts the calls of MonitorConfig.
	configs atomic.Int64

	// mu serializes the changes of state.
	mu      sync.Mutex
	crashed map[int]bool
}

// NewCluster starts from 1 to 9 servers, named db1, db2 and so on. db1 is the primary, and the others are its read-only,
// semi-synchronous replicas. A failover needs at least three servers. Call [Cluster.Close] when the test ends.
func NewCluster(servers int) *Cluster {
	if servers < 1 || servers > maxServers {
		panic(fmt.Sprintf("monitortest: a cluster cannot have %d servers: ask for 1 to %d", servers, maxServers))
	}
	boottime.AllowVirtual()
	c := &Cluster{crashed: map[int]bool{}, driverNetwork: fmt.Sprint("monitortest", clusters.Add(1))}
	var err error
	c.live, err = sim.StartLive(servers, c.network.Listen)
	must(err)
	for i := range servers {
		c.names = append(c.names, fmt.Sprint("db", i+1))
	}
	c.open, c.stop = context.WithCancel(context.Background())
	mysql.RegisterDialContext(c.driverNetwork, func(ctx context.Context, address string) (net.Conn, error) {
		return c.Dial(ctx, "tcp", address)
	})
	return c
}

// Close stops the monitors of [Cluster.StartMonitor] and the servers, and closes all connections. It returns when their
// goroutines have ended. After Close, Crash, Freeze and Resume do nothing.
func (c *Cluster) Close() {
	c.mu.Lock()
	c.stop()
	c.mu.Unlock()
	c.monitors.Wait()
	c.live.Close()
	c.network.Close()
	mysql.DeregisterDialContext(c.driverNetwork)
}

// Dial connects to a server of this cluster by the address that the configurations give it. The servers listen on no real
// port, so pass Dial to [monitor.WithDialer], or set it as the DialFunc of go-sql-driver/mysql.
func (c *Cluster) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	if !slices.Contains(c.addresses(), address) {
		return nil, fmt.Errorf("monitortest: no server has the address %q: use one of %s", address, strings.Join(c.addresses(), ", "))
	}
	conn, err := c.network.Dial(ctx, netip.MustParseAddrPort(address), roundTrip)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// Crash kills a server: its connections close, its locks are freed, and it refuses new connections. The server keeps its
// confirmed transactions.
func (c *Cluster) Crash(server string) {
	c.change(server, func(i int) {
		c.live.Crash(i)
		c.network.Sever(c.live.Servers[i].Addr()) // or the test's next write could be sent before the close has arrived
		c.crashed[i] = true
	})
}

// Freeze makes a server hang: it keeps its connections and locks, accepts new connections, and answers nothing. Freeze has
// no effect on a crashed server.
func (c *Cluster) Freeze(server string) { c.change(server, c.live.Freeze) }

// Resume returns a server to service. A crashed server starts read-only, and a frozen server continues where it was.
func (c *Cluster) Resume(server string) {
	c.change(server, func(i int) {
		if !c.crashed[i] {
			c.live.Thaw(i)
			return
		}
		must(c.live.Boot(i))
		c.crashed[i] = false
	})
}

// Transactions counts the application's transactions in a server's binary log, including those that it has replicated.
func (c *Cluster) Transactions(server string) int {
	return c.live.Rows(c.index(server)) - 1 // every server starts with one
}

func (c *Cluster) change(server string, change func(index int)) {
	i := c.index(server)
	c.unlessClosed(func() { change(i) })
}

func (c *Cluster) unlessClosed(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open.Err() == nil {
		f()
	}
}

func (c *Cluster) index(server string) int {
	i := slices.Index(c.names, server)
	if i < 0 {
		panic(fmt.Sprintf("monitortest: no server is named %q: use one of %s", server, strings.Join(c.names, ", ")))
	}
	return i
}

func (c *Cluster) addresses() (all []string) {
	for _, s := range c.live.Servers {
		all = append(all, s.Addr())
	}
	return all
}

// must panics on an error that only a fault in this package can cause.
func must(err error) {
	if err != nil {
		panic(fmt.Sprint("monitortest: ", err))
	}
}
