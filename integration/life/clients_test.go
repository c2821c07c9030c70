// The clients that run the list-append workload through the ports, the driver and the router.

package life

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor/routing"
	_ "github.com/lockstep-ha/lockstep/monitor/routing/sqldriver"
)

const (
	interval      = time.Second
	replicaMaxAge = 3 * time.Second
	meanThinkTime = 400 * time.Millisecond
)

// clients run from one deployment of the application to the next.
type clients struct {
	addresses string // in the driver's DSN
	handles   []io.Closer
	loops     []*loop
	running   sync.WaitGroup
	stopping  atomic.Bool
	// These are locked to keep those clients from writing.
	directWrites, portWrites sync.RWMutex
}

// loop repeats one kind of request.
type loop struct {
	name string

	mu          sync.Mutex
	succeededAt time.Time // when the last successful request began
	err         error
}

func (l *life) addresses() string {
	var addresses []string
	for _, s := range l.servers {
		addresses = append(addresses, s.Addr())
	}
	slices.Sort(addresses)
	return strings.Join(addresses, ",")
}

// deployClients starts the clients, or restarts them if the driver needs another list of servers.
func (l *life) deployClients() {
	if l.clients != nil && l.clients.addresses == l.addresses() {
		return
	}
	l.stopClients()
	l.clients = &clients{addresses: l.addresses()}
	var urls []string
	for _, d := range l.daemons {
		urls = append(urls, d.url())
		l.startClient(client{name: "write port " + d.name, db: l.connect(d.writes).DB, readKind: "primary"})
		l.startReader(client{name: "read port " + d.name, db: l.connect(d.reads).DB, readKind: "replica"})
	}

	dsn := fmt.Sprintf("%s:%s@tcp(%%s)/%s", testdb.AppUser, testdb.AppPassword, testdb.AppDatabase)
	driver, err := sql.Open("lockstep", fmt.Sprintf(dsn, l.clients.addresses))
	require.NoError(l.t, err)
	l.startClient(client{name: "driver", db: driver, direct: true, readKind: "primary"})

	source, err := routing.FromURL(routing.URLConfig{URLs: urls})
	require.NoError(l.t, err)
	router, err := routing.Open(source, routing.Options{DSN: fmt.Sprintf(dsn, ""), HoldWrites: requestLimit / 2})
	require.NoError(l.t, err)
	l.startClient(client{name: "router", db: router.Primary(), direct: true, retrier: router, readKind: "primary"})

	splitting := client{name: "splitting", db: router.DB(routing.Eventual(replicaMaxAge)), direct: true, readKind: "replica"}
	splitting.maxAge = replicaMaxAge + interval // lag is accurate to one interval
	l.startReader(splitting)
	splitting.readKind = "session"
	l.startWriter(splitting)
	l.clients.handles = append(l.clients.handles, router)
}

// startClient reads beside the writer, which would read nothing while it hangs on a replaced primary.
func (l *life) startClient(c client) {
	c.db.SetMaxOpenConns(2)
	c.db.SetMaxIdleConns(2)
	l.startReader(c)
	l.startWriter(c)
}

func (l *life) startReader(c client) {
	l.clients.handles = append(l.clients.handles, c.db)
	l.repeat("reader of the "+c.name, func(ctx context.Context, random *rand.Rand) error {
		// Only an earlier group can show a long staleness at the beginning of the current group.
		return l.history.read(ctx, c, max(0, l.history.currentGroup()-random.IntN(4)/3))
	})
}

func (l *life) startWriter(c client) {
	permission := &l.clients.portWrites
	if c.direct {
		permission = &l.clients.directWrites
	}
	l.repeat("writer of the "+c.name, func(ctx context.Context, random *rand.Rand) error {
		permission.RLock()
		defer permission.RUnlock()
		if c.readKind != "session" {
			return l.history.write(ctx, c, random)
		}
		ctx, group := routing.WithTracker(ctx, routing.NewTracker(routing.Token{})), l.history.currentGroup()
		if err := l.history.write(ctx, c, random); err != nil {
			return err
		}
		return l.history.read(ctx, c, group)
	})
}

func (l *life) repeat(name string, request func(context.Context, *rand.Rand) error) {
	all, this := l.clients, &loop{name: name}
	all.loops = append(all.loops, this)
	random := rand.New(rand.NewPCG(*seedFlag, uint64(len(all.loops))))
	all.running.Go(func() {
		for !all.stopping.Load() {
			began := time.Now()
			err := request(l.t.Context(), random)
			this.mu.Lock()
			if this.err = err; err == nil {
				this.succeededAt = began
			}
			this.mu.Unlock()
			time.Sleep(meanThinkTime/2 + time.Duration(random.Int64N(int64(meanThinkTime))))
		}
	})
}

// awaitClients requires that every client has recovered. A history of failed requests has no anomaly.
func (l *life) awaitClients(since time.Time) {
	l.t.Helper()
	for _, this := range l.clients.loops {
		suite.Eventually(l.t, func(t testing.TB) bool {
			this.mu.Lock()
			defer this.mu.Unlock()
			require.True(t, this.succeededAt.After(since), "its last error: %v", this.err)
			return true
		}, patience, poll, "a request by the %s", this.name)
	}
}

// suspendDirectWrites stops the writes of the driver and the router.
func (l *life) suspendDirectWrites() (resume func()) {
	l.clients.directWrites.Lock()
	return l.clients.directWrites.Unlock
}

func (l *life) stopClients() {
	if l.clients == nil {
		return
	}
	l.clients.stopping.Store(true)
	l.clients.running.Wait()
	for _, handle := range l.clients.handles {
		_ = handle.Close() // a connection's server may be gone
	}
	l.clients = nil
}
