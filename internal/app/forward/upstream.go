package forward

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"time"
)

// HandshakeLimits are the settings by which a server punishes incomplete handshakes.
type HandshakeLimits struct {
	// MaxErrors is max_connect_errors, or the largest value if the server does not count errors.
	MaxErrors uint64
	// Timeout is connect_timeout.
	Timeout time.Duration
	// MaxConnections is max_connections.
	MaxConnections int
	// Full is set if the server had no connection left for a client. It can accompany an error.
	Full bool
}

var defaultLimits = HandshakeLimits{MaxErrors: 100, Timeout: 10 * time.Second, MaxConnections: 151}

// lobbySize is how many clients may be logging in at once.
func (l HandshakeLimits) lobbySize() int { return max(l.MaxConnections/4, 1) }

// allowance is how many handshakes may fail between two logins. It leaves room for failures
// from before a login that the server counts after it.
func (l HandshakeLimits) allowance() int64 { return int64(min(max(l.MaxErrors/4, 1), 10000)) }

const (
	// maxUngreeted bounds the connections that can pile up in the backlog of a frozen server.
	maxUngreeted = 32
	// maxAborting bounds the aborted handshakes that a busy server has yet to count, and abortTime the wait for each.
	maxAborting = 8
	abortTime   = time.Second
	// limitsMaxAge is how long a change of the server's limits can go unnoticed.
	limitsMaxAge = time.Minute
	// avoidFor is how long the read port prefers other servers to one that has refused a client.
	avoidFor = 10 * time.Second
	// recheckEvery limits the logins that find out whether a server is full.
	recheckEvery = time.Second
)

// upstream connects to one server and keeps clients from getting this host blocked there.
//
// A server blocks a host after max_connect_errors consecutive aborted handshakes, which would lock
// out the monitor too. A successful login resets the count. So every step that can abort a handshake
// spends from an allowance first, and a login with the monitor's account renews the allowance.
type upstream struct {
	f         *Forwarder
	address   string
	ungreeted chan struct{}
	aborting  chan struct{}
	limits    atomic.Pointer[HandshakeLimits]
	left      atomic.Int64
	lobby     lobby
	// Instants on the forwarder's clock.
	avoidUntil, recheckAt atomic.Int64

	turn               chan struct{} // held while spending; guards the fields below
	expiresAt, retryAt time.Duration
}

func newUpstream(f *Forwarder, address string) *upstream {
	u := &upstream{f: f, address: address, ungreeted: make(chan struct{}, maxUngreeted), aborting: make(chan struct{}, maxAborting),
		turn: make(chan struct{}, 1)}
	u.limits.Store(&defaultLimits)
	return u
}

// spend returns when the server can tolerate one more aborted handshake. If the login fails, clients
// are served regardless: a problem with the monitor's account must not become an outage.
func (u *upstream) spend() {
	u.turn <- struct{}{}
	defer func() { <-u.turn }()
	now := u.f.now()
	if u.take(now) {
		return
	}
	limits, err := u.logIn()
	if err != nil {
		// Clients wait for failing logins at most half of the time.
		u.retryAt = u.f.now() + (u.f.now() - now)
		u.f.log.Warn().Str("event", "port_login_failed").Str("address", u.address).Err(err).
			Msg("cannot reset the server's count of aborted handshakes; it may block this host at max_connect_errors")
		return
	}
	u.limits.Store(&limits)
	u.left.Store(limits.allowance() - 1)
	u.expiresAt = now + limitsMaxAge
}

// take spends from the allowance, and reports false if a login must renew that first. The caller has the turn.
func (u *upstream) take(now time.Duration) bool {
	allowed := u.left.Add(-1) >= 0 && now < u.expiresAt
	return allowed || now < u.retryAt
}

// afterSpending is spend for a caller that must not block.
func (u *upstream) afterSpending(then func()) {
	select {
	case u.turn <- struct{}{}:
		taken := u.take(u.f.now())
		<-u.turn
		if taken {
			then()
			return
		}
	default:
	}
	go func() {
		u.spend()
		then()
	}()
}

// prepare renews the allowance while the first client of a new primary still waits for its greeting.
func (u *upstream) prepare() {
	u.spend()
	u.refund()
}

// abort closes a connection whose greeting was not answered. It waits until the server has counted that:
// otherwise a busy server could count many at once, after the logins that were meant to reset the count.
func (u *upstream) abort(conn net.Conn) {
	u.aborting <- struct{}{}
	defer func() { <-u.aborting }()
	u.spend()
	if u.f.ctx.Err() == nil {
		closeWrite(conn)
		timeout := time.AfterFunc(abortTime, func() { _ = conn.Close() })
		defer timeout.Stop()
		_, _ = io.Copy(io.Discard, conn)
	}
	_ = conn.Close()
}

func (u *upstream) logIn() (HandshakeLimits, error) {
	settings := u.f.settings.Load()
	ctx, cancel := context.WithTimeout(context.Background(), settings.Timeout) // also needed while the forwarder closes
	defer cancel()
	limits, err := settings.LogIn(ctx, u.address)
	if limits.Full {
		u.avoid()
	}
	return limits, err
}

// avoid makes this server the read port's last choice for a while.
func (u *upstream) avoid() { u.avoidUntil.Store(int64(u.f.now() + avoidFor)) }

// recheck asks in the background whether the server is full, after a login whose result was encrypted.
func (u *upstream) recheck() {
	now, at := u.f.now(), u.recheckAt.Load()
	if int64(now) >= at && u.recheckAt.CompareAndSwap(at, int64(now+recheckEvery)) {
		u.f.wg.Go(func() { _, _ = u.logIn() }) // spend reports logins that fail
	}
}

// refund returns what was spent on a handshake that succeeded.
func (u *upstream) refund() {
	if u.left.Add(1) > u.limits.Load().allowance() {
		u.left.Add(-1)
	}
}

// responseTimeout drops a silent client before the server would, because the server does not spend first.
func (u *upstream) responseTimeout() time.Duration { return u.limits.Load().Timeout * 3 / 4 }

// greeted is a connection on which the server has sent its first packet, or an error.
type greeted struct {
	conn     net.Conn
	greeting packet
	err      error
}

// connect opens a connection for a client and reads the greeting. It blocks while it dials, even after ctx has ended,
// but then is called at once in that case.
func (u *upstream) connect(ctx context.Context, client net.Conn, then func(greeted)) {
	select {
	case u.ungreeted <- struct{}{}:
	case <-ctx.Done():
		then(greeted{err: ctx.Err()})
		return
	}
	late := make(chan greeted, 1)
	background, stop := context.WithCancel(u.f.ctx)
	claim := context.AfterFunc(ctx, func() {
		u.abandon(late, stop)
		then(greeted{err: ctx.Err()})
	})
	u.greet(background, client, func(g greeted) {
		stop()
		if !claim() {
			late <- g
			return
		}
		<-u.ungreeted
		then(g)
	})
}

// abandon takes over an attempt that nobody awaits any more. A frozen server would count every closed connection as soon
// as it resumes. So the attempt keeps its slot until the server answers, if there is a descriptor to spare.
func (u *upstream) abandon(result <-chan greeted, stop context.CancelFunc) {
	spare := u.f.budget.Acquire(1)
	if !spare {
		stop()
	}
	u.f.wg.Go(func() {
		if g := <-result; g.err == nil {
			u.abort(g.conn)
		}
		if spare {
			u.f.budget.Release(1)
		}
		<-u.ungreeted
	})
}

func (u *upstream) greet(ctx context.Context, client net.Conn, then func(greeted)) {
	dialing, cancel := context.WithTimeout(ctx, u.f.settings.Load().Timeout)
	defer cancel()
	conn, err := u.f.dial(dialing, "tcp", u.address)
	if err != nil {
		then(greeted{err: err})
		return
	}
	conn = adoptBeside(client, conn)
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	receive(conn, func(greeting packet, err error) {
		stop()
		if err != nil {
			_ = conn.Close()
			then(greeted{err: err})
			return
		}
		then(greeted{conn: conn, greeting: greeting})
	})
}
