package routing

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/base/commits"
	"github.com/lockstep-ha/lockstep/internal/base/throttle"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// Router sends statements to the servers of one cluster. Its methods may be called
// from any goroutine.
type Router struct {
	opts     Options
	base     *mysql.Config
	checkSQL string
	source   Source
	primary  func() *sql.DB
	state    atomic.Pointer[state]
	moved    broadcast
	stats    counters
	pacer    throttle.Pacer
	turn     atomic.Uint64
	serials  atomic.Uint64 // numbers conns and sessions in the order of their creation
	checker  atomic.Pointer[driver.NamedValueChecker]
	closed   atomic.Bool
	viewed   atomic.Int64 // when the last view came
	// connect makes the driver's connector of a server; tests replace it.
	connect func(name string, cfg *mysql.Config) (driver.Connector, error)
	// open ends with Close.
	open    context.Context
	cancel  context.CancelFunc
	done    sync.WaitGroup
	scratch sync.Pool
	advised sync.Map // see unseenMarks
	sweeper *time.Timer

	markSQL, unmarkSQL string

	// mu is held while the state is changed.
	mu      sync.Mutex
	nodes   map[string]*Node
	expiry  *time.Timer
	handles []*sql.DB
	changes chan struct{}
	// first is closed at the first view.
	first     chan struct{}
	firstOnce sync.Once
}

type change struct{ name, address, reason string }

// state is one view with the nodes that serve it. It is never changed.
type state struct {
	nodes []*Node // by name
	// primaryAt is the index of the primary, -1 for none; until is for how long.
	primaryAt int
	until     time.Duration
	reason    string
	// readLeaseEnd is that of the view. renewBy is the end of the last view that came with a read lease: statements wait
	// for a renewal until then, whatever the options say.
	readLeaseEnd, renewBy time.Duration
	// draining is true while a switchover holds new writes, which it has done since heldSince.
	draining  bool
	heldSince time.Duration
	// replication is that of the view.
	replication commits.Replication
	// last is the primary that was known last; there may be none now.
	last     *Node
	readable uint64
	servers  []Server // as nodes
	omitted  int      // servers of the view beyond maxServers
}

// writable returns the primary, or nil and why there is none.
func (s *state) writable(now time.Duration) (*Node, string) {
	switch {
	case s.primaryAt < 0:
		return nil, s.reason
	case now >= s.until:
		return nil, expiredReason
	}
	return s.nodes[s.primaryAt], ""
}

// current is writable for a new statement, which must not miss what a successor has confirmed.
func (s *state) current(now time.Duration) (*Node, string) {
	n, why := s.writable(now)
	if n != nil && !readLeaseHolds(s.readLeaseEnd, now) {
		return nil, readLeaseReason
	}
	return n, why
}

const readLeaseReason = "no replica confirms that the primary has not been replaced"

const expiredReason = "the view has expired: the source has stopped reporting the cluster state; check the monitor"

// Open makes a router and starts to follow the source. It opens no connection to a
// server; errors are those of the options, all at once, or an unsupported version of go-sql-driver/mysql.
func Open(source Source, o Options) (*Router, error) {
	opts, base, names, err := o.withDefaults()
	if err == nil && source == nil {
		err = errors.New("no source: use FromMonitor, FromURL or FromLocks")
	}
	if err == nil {
		err = dialer.CheckDriver()
	}
	if err != nil {
		return nil, fmt.Errorf("routing: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &Router{opts: opts, base: base, source: source, open: ctx, cancel: cancel, nodes: map[string]*Node{}}
	r.changes, r.first = make(chan struct{}, 1), make(chan struct{})
	r.connect = func(_ string, cfg *mysql.Config) (driver.Connector, error) { return dialer.NewConnector(cfg) }
	r.checkSQL = checkStatement(names, !opts.NoLockCheck)
	r.markSQL, r.unmarkSQL = "DO "+presence.MarkRouter(names.Marker), "DO "+presence.UnmarkRouter(names.Marker)
	r.scratch.New = func() any { s := make([]*Node, 0, maxServers); return &s }
	r.state.Store(&state{primaryAt: -1, reason: "the source has not reported the cluster state yet; its OnError callback gives the cause"})
	r.expiry = time.AfterFunc(time.Hour, r.expire)
	r.expiry.Stop()
	r.sweeper = time.AfterFunc(time.Hour, r.sweep)
	r.sweeper.Stop()
	r.primary = r.sharedHandle(connector{r: r, level: Strong, fixed: true})
	r.primary() // opened now, so that Close always closes it
	r.done.Go(func() { source.Watch(ctx, r.apply) })
	r.done.Go(func() { r.report(ctx) })
	return r, nil
}

// Close stops following the source and closes all connections; statements under
// way fail.
func (r *Router) Close() error {
	if r.closed.Swap(true) {
		return nil
	}
	r.cancel()
	r.moved.signal()
	r.done.Wait()
	r.pacer.Lift()
	r.mu.Lock()
	r.expiry.Stop()
	r.sweeper.Stop()
	handles, nodes := r.handles, r.nodes
	r.handles = nil
	r.mu.Unlock()
	for _, n := range nodes {
		n.reads.revoke(true)
		n.writes.revoke(true)
		n.checker.closeSpare(context.Background())
	}
	var errs []error
	for _, db := range handles {
		errs = append(errs, db.Close())
	}
	return errors.Join(errs...)
}

// Primary returns the handle for writes. Each statement or transaction goes to the
// server that is the primary when it begins. It is the same handle until somebody
// closes it; the next call then opens another. SetMaxOpenConns on it bounds what is in use.
func (r *Router) Primary() *sql.DB { return r.primary() }

// DB returns a new handle for programs that want one for everything: plain
// queries are reads of the level, all else (Exec, queries that write or lock, transactions that are
// not read-only) goes to the primary. See Connector. The router closes it. Make it once, not for
// each request: what differs between requests belongs into their contexts (WithLevel, WithToken).
func (r *Router) DB(l Level) *sql.DB { return r.openHandle(connector{r: r, level: l}).db }

// Connector is what DB opens, for sql.OpenDB and what is built on it. Query and
// read-only transactions are reads of the level, chosen anew for each; Exec and all
// other transactions go to the primary. So does a query that writes, locks or
// may do so (INSERT ... RETURNING, FOR UPDATE, CALL, GET_LOCK, stored functions). The
// comments /*lockstep=primary*/, /*lockstep=replica*/ and /*lockstep=last_used*/
// override that. Call Connector once for each sql.OpenDB.
//
// A context changes the level (WithLevel), and makes reads see writes
// (WithTracker, WithToken).
func (r *Router) Connector(l Level) driver.Connector { return &connector{r: r, level: l} }

// Replica chooses a server for a read and returns the handle to just that server,
// for as many statements as belong together. It is the handle of Primary where the
// read falls back to it. A Session level is met when Replica returns. Ask again for
// the next read; do not close it.
func (r *Router) Replica(ctx context.Context, l Level) (*sql.DB, error) {
	db, _, err := r.replica(ctx, l, nil)
	return db, err
}

// replica is Replica, which avoids a server. The server of the result is nil for the primary.
func (r *Router) replica(ctx context.Context, l Level, avoid *Node) (*sql.DB, *Node, error) {
	if err := l.check(); err != nil {
		return nil, nil, err
	}
	if err := r.looked(ctx); err != nil {
		return nil, nil, err
	}
	c := callOf(ctx)
	c.avoid = avoid
	n, err := r.settle(ctx, l, c)
	switch {
	case err != nil:
		return nil, nil, err
	case n == nil:
		return r.primary(), nil, nil
	}
	return n.db(), n, nil
}

// Ready waits until there is a primary: for programs that start together with what
// they follow. Statements do not need it; before the first view they wait for one by
// themselves, at most Options.DialTimeout.
func (r *Router) Ready(ctx context.Context) error {
	for {
		moved := r.moved.wait()
		n, why := r.state.Load().current(Now())
		switch {
		case r.closed.Load():
			return ErrClosed
		case n != nil:
			return nil
		}
		if err := pauseFor(ctx, moved, time.Second); err != nil {
			return fmt.Errorf("%w: %w", err, &unavailable{reason: why})
		}
	}
}

// looked waits for the first view.
func (r *Router) looked(ctx context.Context) error {
	select {
	case <-r.first:
		return nil
	default:
	}
	t := time.NewTimer(r.opts.DialTimeout)
	defer t.Stop()
	select {
	case <-r.first:
	case <-t.C: // what follows says that there is no server
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

// FormatToken returns the text of a token for a client, signed with
// Options.TokenKey where that is set.
func (r *Router) FormatToken(t Token) string { return sign(t.String(), r.opts.TokenKey) }

// ParseToken reads what FormatToken wrote. Errors wrap ErrToken.
func (r *Router) ParseToken(text string) (Token, error) {
	body, err := unsign(text, r.opts.TokenKey)
	if err != nil {
		return Token{}, err
	}
	return ParseToken(body)
}

// hurry asks the source to look again.
func (r *Router) hurry() {
	if h, ok := r.source.(Hurrier); ok {
		h.Hurry()
	}
}

// learnChecker keeps the driver's way to convert arguments, which is the same on
// every connection and uses none.
func (r *Router) learnChecker(s session) {
	if r.checker.Load() == nil {
		c := driver.NamedValueChecker(s)
		r.checker.CompareAndSwap(nil, &c)
	}
}

// broadcast wakes all who wait. The zero value is ready.
type broadcast struct {
	mu sync.Mutex
	ch chan struct{}
}

// wait returns a channel that the next signal closes.
func (b *broadcast) wait() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ch == nil {
		b.ch = make(chan struct{})
	}
	return b.ch
}

func (b *broadcast) signal() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ch != nil {
		close(b.ch)
		b.ch = nil
	}
}
