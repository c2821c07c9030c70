package forward

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

const (
	// retryPause separates attempts to reach servers that the view still allows.
	retryPause = 100 * time.Millisecond
	// loginWindow is the age at which a session counts as logged in. TLS hides the actual result.
	loginWindow = time.Minute
	// crowdedPatience is how long a client may ignore the greeting while others wait for its place in the lobby.
	crowdedPatience = time.Second
)

var errNoProxyProtocol = errors.New("MySQL does not accept the PROXY protocol; remove proxy_protocol from the configuration")

// refusedError is the error packet that a server sent in place of its greeting.
type refusedError packet

func (refusedError) Error() string { return "it refuses connections" }

// session is one client connection.
type session struct {
	f        *Forwarder
	port     Port
	settings *Settings
	stats    *stats
	client   net.Conn
	host     netip.Addr
	arrived  time.Duration
	ctx      context.Context
	cancel   context.CancelFunc
	cleanups []func()

	link       *link
	server     net.Conn
	loggedIn   atomic.Bool
	timer      replyTimer
	flow       flow
	leaveLobby func()
	// stragglesIn is the order that has found the connection to be a straggler.
	stragglesIn atomic.Pointer[order]
	// id is the server's connection ID, and connected is when the client answered the greeting.
	id        uint32
	connected time.Duration
	encrypted bool
	// tlsReads counts down the client's part of a TLS handshake. Only the stream of requests uses it.
	tlsReads int
}

// run returns once the client has logged in, so that an idle connection needs no goroutine.
func (s *session) run() {
	if !s.begin() {
		s.end()
	}
}

// atEnd is a defer statement for the whole session.
func (s *session) atEnd(f func()) { s.cleanups = append(s.cleanups, f) }

func (s *session) end() {
	for _, f := range slices.Backward(s.cleanups) {
		f()
	}
}

// begin reports whether the session has been handed to its streams.
func (s *session) begin() bool {
	s.atEnd(func() { _ = s.client.Close() })
	ctx, cancel := context.WithCancel(s.f.ctx)
	s.ctx, s.cancel = ctx, cancel
	s.atEnd(cancel)
	// Reading from the start also notices a client that gives up while it is held.
	response := make(chan packet, 1)
	s.f.wg.Go(func() {
		if p, err := readHandshakeResponse(s.client); err == nil {
			response <- p
		} else {
			cancel()
		}
	})
	greeting, err := s.connect(ctx)
	if refusal := (refusedError{}); errors.As(err, &refusal) {
		_, _ = s.client.Write(refusal)
		return false
	}
	if err != nil {
		if ctx.Err() == nil {
			s.stats.noServer.Add(1)
			s.refuse(sqlcode.UnknownError, err)
		}
		return false
	}
	stop := context.AfterFunc(s.link.ctx, cancel)
	s.atEnd(func() {
		stop()
		_ = s.server.Close()
		s.leaveLobby()
		s.f.leave(s.link, s.host)
	})

	_, _ = s.client.Write(greeting) // the reader notices a broken connection
	if p := s.awaitResponse(ctx, response); p != nil {
		return s.relay(p)
	}
	_ = s.client.Close()
	s.stats.aborted.Add(1)
	s.link.upstream.abort(s.server)
	return false
}

// awaitResponse returns nil if the client leaves or stays silent.
func (s *session) awaitResponse(ctx context.Context, response <-chan packet) packet {
	timeout := time.After(s.link.upstream.responseTimeout())
	for {
		select {
		case p := <-response:
			return p
		case <-ctx.Done():
			return nil
		case <-timeout:
			return nil
		case <-time.After(crowdedPatience):
			if len(response) == 0 && s.link.upstream.lobby.crowded() {
				return nil
			}
		}
	}
}

// connect holds the client until a server has sent its greeting. Until then the client has
// received nothing, so another server can be tried.
func (s *session) connect(ctx context.Context) (packet, error) {
	s.stats.waiting.Add(1)
	defer s.stats.waiting.Add(-1)
	deadline := s.f.now() + s.settings.Hold
	var failed []target
	var failure, refusal error
	for ctx.Err() == nil {
		l, current := s.f.join(s.port, s.settings.Site, s.host, failed)
		if l != nil {
			to := current.targets[l.target]
			if to.mysql && s.settings.ProxyProtocol {
				s.f.leave(l, s.host)
				return nil, errNoProxyProtocol
			}
			greeting, err := s.attempt(ctx, l)
			if err == nil {
				return greeting, nil
			}
			s.f.leave(l, s.host)
			failed = append(failed, l.target)
			if errors.As(err, new(refusedError)) {
				refusal = err
			}
			failure = fmt.Errorf("cannot connect to %s: %s. %s", to.name, s.disclose(err.Error(), "it does not answer"), seeExplain)
			continue
		}
		if refusal != nil {
			return nil, refusal
		}
		wait := deadline - s.f.now()
		if len(failed) > 0 {
			wait = min(wait, retryPause)
		} else {
			failure = s.noRoute(current.routes)
		}
		if wait <= 0 {
			return nil, fmt.Errorf("%w (waited %v)", failure, s.settings.Hold)
		}
		failed = nil
		select {
		case <-current.replaced:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
	return nil, ctx.Err()
}

func (s *session) attempt(ctx context.Context, l *link) (packet, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	u := l.upstream
	entering, stop := context.WithTimeout(ctx, s.settings.Timeout)
	defer stop()
	leave, err := u.lobby.enter(entering, u.limits.Load().lobbySize(), s.arrived)
	if err != nil {
		return nil, err
	}
	connecting, stop := context.WithTimeout(ctx, s.settings.Timeout)
	defer stop()
	g := u.connect(connecting)
	if g.greeting.is(markerError) {
		_ = g.conn.Close()
		u.avoid()
		g.err = refusedError(g.greeting)
	}
	if g.err != nil {
		leave()
		return nil, g.err
	}
	s.link, s.server, s.leaveLobby, s.id = l, g.conn, leave, g.greeting.connectionID()
	return g.greeting, nil
}

func (s *session) noRoute(r routes) error {
	if s.port == Read {
		return errors.New("no replica is healthy, and the primary is missing or drained. " + seeExplain)
	}
	if now := s.f.now(); now < r.leaseEnd && r.mayBeStale(now) {
		return errors.New("no primary: no replica confirms that the primary has not been replaced. " + seeExplain)
	}
	return errors.New("no primary: " + s.disclose(r.reason, r.publicReason))
}

// disclose keeps accounts and addresses from remote clients, which have not authenticated.
func (s *session) disclose(local, remote string) string {
	if s.host.IsLoopback() {
		return local
	}
	return remote
}

// refuse sends an error in place of the server's greeting.
func (s *session) refuse(code uint16, reason error) {
	s.f.log.Warn().Str("event", "connection_refused").Str("port", string(s.port)).Stringer("client", s.client.RemoteAddr()).
		Msg(reason.Error())
	_ = s.client.SetWriteDeadline(time.Now().Add(time.Second))
	_, _ = s.client.Write(errorPacket(code, fmt.Sprintf("Lockstep: cluster %s: %v", s.f.cluster, reason)))
	_ = s.client.Close()
}
