package forward

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/app/fdbudget"
	"github.com/lockstep-ha/lockstep/internal/base/throttle"
	"github.com/lockstep-ha/lockstep/internal/util/boottime"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/proxyproto"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/monitor"
)

// Settings can change while a Forwarder runs. They apply to new connections.
type Settings struct {
	// Site is the site whose replicas are preferred, or empty.
	Site string
	// Hold is how long a new connection waits for a server, and a reply for a replica.
	Hold time.Duration
	// Timeout bounds one attempt to connect to a server.
	Timeout time.Duration
	// SwitchoverTimeout bounds a switchover's wait for transactions.
	SwitchoverTimeout time.Duration
	// MaxConnections applies to each port.
	MaxConnections int
	ProxyProtocol  bool
	// LogIn logs in to a server successfully, which resets its count of this host's aborted handshakes.
	LogIn func(ctx context.Context, address string) (HandshakeLimits, error)
	// ReadCommits returns a reader for a primary. It does not connect yet.
	ReadCommits func(address string) (CommitReader, error)
	// ReadActivities returns a reader for any server. It does not connect yet.
	ReadActivities func(address string) (ActivityReader, error)
	// Listen has the address of each port that is open.
	Listen map[Port]string
}

// Forwarder forwards the client connections of one cluster. It outlives the monitors that it follows.
type Forwarder struct {
	cluster string
	budget  *fdbudget.Budget
	// log drops messages in a flood. fullLog is for connections that the port closes, each of which must be accounted for.
	log, fullLog zerolog.Logger
	now          func() time.Duration
	dial         func(ctx context.Context, network, address string) (net.Conn, error)

	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	settings atomic.Pointer[Settings]
	current  atomic.Pointer[snapshot]
	stats    map[Port]*stats
	pacer    throttle.Pacer

	// arrivals is unbuffered, so that a session never waits for another. At most one goroutine awaits it.
	arrivals      chan *session
	awaitsArrival atomic.Bool

	mu        sync.Mutex
	links     map[target]*link
	upstreams map[string]*upstream
	expiry    *time.Timer
	stopping  bool
}

// snapshot lets connections read the routes without a lock. replaced is closed when there are newer ones.
type snapshot struct {
	routes
	replaced chan struct{}
}

// link groups the connections to one target. Ending its context cuts them all.
type link struct {
	target
	name     string             // guarded by Forwarder.mu
	hosts    map[netip.Addr]int // connections by client host; guarded by Forwarder.mu
	upstream *upstream
	gate     *gate // nil on the read port
	drainer  drainer
	ctx      context.Context
	cut      context.CancelFunc
	sessions atomic.Int64
}

// New returns a forwarder that has no routes yet. Call Configure before Handle.
func New(cluster string, budget *fdbudget.Budget, log zerolog.Logger) *Forwarder {
	log = log.With().Str("cluster", cluster).Logger()
	f := &Forwarder{
		cluster: cluster, budget: budget, now: cheapClock(boottime.Now), dial: dialer.Dial,
		// Clients cause these messages, and must not be able to flood the log.
		log: log.Sample(&zerolog.BurstSampler{Burst: 10, Period: 10 * time.Second}), fullLog: log,
		stats: map[Port]*stats{Write: {}, Read: {}}, links: map[target]*link{}, upstreams: map[string]*upstream{},
		arrivals: make(chan *session),
	}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	const reason = "the monitor is starting"
	f.current.Store(&snapshot{routes{reason: reason, publicReason: reason}, make(chan struct{})})
	return f
}

// Configure replaces the settings.
func (f *Forwarder) Configure(s Settings) { f.settings.Store(&s) }

// Follow takes the routes from a monitor until ctx ends, which should be after the monitor has stopped.
func (f *Forwarder) Follow(ctx context.Context, m *monitor.Monitor) {
	defer m.Attach(f.traffic)()
	m.Watch(ctx, func(monitor.View) { task.OnOwnStack(ctx, func() { f.update(m.View) }) })
	f.update(m.View) // Watch can miss the last view, which withdraws the primary
}

func (f *Forwarder) update(view func() monitor.View) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now, wall := f.now(), time.Now() // before the view, so that a delay shortens the lease and cannot extend it
	old, v := f.current.Load(), view()
	next := old.next(v, now)
	for _, s := range v.Servers {
		t := target{Write, s.Address}
		if to, ok := next.targets[t]; ok {
			to.replication = v.ReplicationOf(s, wall, old.targets[t].replication)
			to.probedAt = wall.Add(-millis(s.ProbeAgeMS))
			if to.leaving == switchover {
				to.patience = f.settings.Load().patience()
			}
			next.targets[t] = to
		}
	}
	f.current.Store(&snapshot{next, make(chan struct{})})
	f.cutExpired()
	f.review()
	if next.held != "" || f.stopping { // a drain has no time for delays
		f.pacer.Lift()
	} else {
		f.pacer.Follow(now, throttle.Signal(v.Backlog), next.leaseEnd)
	}
	close(old.replaced)
}

// cutExpired cuts the links whose routes have ended and schedules the next check. The caller holds f.mu.
func (f *Forwarder) cutExpired() {
	now, targets := f.now(), f.current.Load().targets
	for t, l := range f.links {
		if to := targets[t]; now < to.keepUntil {
			l.name = to.name
			continue
		}
		f.cut(l, "the server no longer qualifies for this port; its clients must reconnect")
	}
	if f.expiry != nil {
		f.expiry.Stop()
	}
	var wait time.Duration
	for _, to := range targets {
		if left := to.keepUntil - now; left > 0 && (wait == 0 || left < wait) {
			wait = left
		}
	}
	if wait > 0 {
		f.expiry = time.AfterFunc(wait, func() {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.cutExpired()
		})
	}
}

// cut ends all connections of a link. The caller holds f.mu.
func (f *Forwarder) cut(l *link, message string) {
	n := l.sessions.Load()
	l.cut()
	delete(f.links, l.target)
	if n > 0 {
		f.stats[l.port].cut.Add(n)
		f.fullLog.Warn().Str("event", "connections_cut").Str("port", string(l.port)).Str("server", l.name).Int64("connections", n).Msg(message)
	}
}

// join counts a new connection on the best link of a port. The link is nil if there is none.
func (f *Forwarder) join(port Port, site string, host netip.Addr, failed []target) (*link, *snapshot) {
	f.mu.Lock()
	defer f.mu.Unlock()
	current := f.current.Load()
	now := f.now()
	t, ok := f.pick(current.routes, port, site, host, now, append(f.avoided(now), failed...))
	if !ok {
		t, ok = f.pick(current.routes, port, site, host, now, failed)
	}
	if !ok {
		return nil, current
	}
	if f.upstreams[t.address] == nil {
		f.upstreams[t.address] = newUpstream(f, t.address)
	}
	l := f.links[t]
	if l == nil {
		l = &link{target: t, name: current.targets[t].name, hosts: map[netip.Addr]int{}, upstream: f.upstreams[t.address]}
		l.ctx, l.cut = context.WithCancel(f.ctx)
		l.drainer.caught, l.drainer.sessions = make(chan struct{}, 1), map[*session]struct{}{}
		f.links[t] = l
		if port == Write {
			l.gate = newGate(f, l, current.targets[t].replication.SemiSync)
			f.wg.Go(l.upstream.prepare)
			defer f.wg.Go(l.gate.run) // once the connection counts
		}
	}
	l.sessions.Add(1)
	l.hosts[host]++
	if f.stopping {
		f.review()
	}
	return l, current
}

// leave undoes join.
func (f *Forwarder) leave(l *link, host netip.Addr) {
	f.mu.Lock()
	defer f.mu.Unlock()
	l.remove(host)
}

// leaveSoon is leave for a caller that must not block. A poller also serves other clusters.
func (f *Forwarder) leaveSoon(l *link, host netip.Addr) {
	if !f.mu.TryLock() {
		f.wg.Go(func() { f.leave(l, host) })
		return
	}
	defer f.mu.Unlock()
	l.remove(host)
}

// remove needs Forwarder.mu.
func (l *link) remove(host netip.Addr) {
	l.sessions.Add(-1)
	if l.hosts[host]--; l.hosts[host] == 0 {
		delete(l.hosts, host)
	}
}

// load counts the connections to a target. The caller holds f.mu.
func (f *Forwarder) load(t target) int {
	if l := f.links[t]; l != nil {
		return int(l.sessions.Load())
	}
	return 0
}

// avoided lists the read port's last choices. The caller holds f.mu.
func (f *Forwarder) avoided(now time.Duration) (out []target) {
	for address, u := range f.upstreams {
		if int64(now) < u.avoidUntil.Load() {
			out = append(out, target{Read, address})
		}
	}
	return out
}

// traffic tells the monitor about the ports.
func (f *Forwarder) traffic() monitor.Traffic {
	f.mu.Lock()
	defer f.mu.Unlock()
	current := f.current.Load()
	out := monitor.Traffic{Unused: true, Drained: current.held, Connections: map[string]int{}}
	for _, port := range []Port{Write, Read} {
		address, s := f.settings.Load().Listen[port], f.stats[port]
		if address != "" {
			out.Ports = append(out.Ports, monitor.PortView{
				Port: string(port), Address: address, Connections: int(s.open.Load()), Waiting: int(s.waiting.Load()),
			})
		}
		out.Unused = out.Unused && address == "" && s.open.Load() == 0
	}
	for t, l := range f.links {
		out.Connections[l.name] += f.load(t)
		if current.targets[t].leaving == switchover && f.load(t) > 0 && l.drainer.finished.Load() != l.drainer.order.Load() {
			out.Drained = ""
		}
	}
	return out
}

// descriptorsPerSession are the client's socket and the server's.
const descriptorsPerSession = 2

// Handle takes over a client connection. It does not wait for a server. It must not be called during or after Close.
func (f *Forwarder) Handle(client net.Conn, port Port) {
	s := &session{f: f, port: port, client: client, arrived: f.now(), settings: f.settings.Load(), stats: f.stats[port]}
	s.host = proxyproto.AddrPort(client.RemoteAddr()).Addr()
	s.stats.accepted.Add(1)
	if err := s.reserve(); err != nil {
		s.stats.overLimit.Add(1)
		s.refuse(sqlcode.ConCount, err)
		return
	}
	f.wg.Add(1)
	s.atEnd(func() {
		f.budget.Release(descriptorsPerSession)
		s.stats.open.Add(-1)
		f.wg.Done()
	})
	select {
	case f.arrivals <- s:
	default:
		go f.runSessions(s)
	}
}

// runSessions runs s and, unless another goroutine already waits for them, later sessions. A new goroutine has to
// grow its stack several times before it has dialed.
func (f *Forwarder) runSessions(s *session) {
	for {
		s.run()
		if !f.awaitsArrival.CompareAndSwap(false, true) {
			return
		}
		select {
		case s = <-f.arrivals:
			f.awaitsArrival.Store(false)
		case <-f.ctx.Done():
			return
		}
	}
}

func (s *session) reserve() (err error) {
	switch {
	case s.stats.open.Add(1) > int64(s.settings.MaxConnections):
		err = errors.New("too many connections; raise max_client_connections")
	case !s.f.budget.Acquire(descriptorsPerSession):
		err = errors.New("too many connections; raise the open-file limit of lockstepd")
	default:
		return nil
	}
	s.stats.open.Add(-1)
	return err
}

// Close cuts all connections and waits for them to end.
func (f *Forwarder) Close() {
	f.mu.Lock()
	for _, l := range f.links {
		f.cut(l, "the daemon is stopping, or no longer serves this cluster; its clients must reconnect")
	}
	f.cancel()
	f.mu.Unlock()
	f.wg.Wait()
}
