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

	// response is the client's first packet, and accept goes on with it. arrivals counts how many of the two are set.
	response packet
	accept   func()
	arrivals atomic.Int32
	// endedStreams counts the streams that have ended and leave the other one to finish.
	endedStreams atomic.Int32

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
	// uncheckedSince is the time of the greeting while a restart of the server is not ruled out; see restart.go.
	// After the greeting, only the stream of replies uses it.
	uncheckedSince time.Time
}

// run returns once it has dialed a server. The later steps need a goroutine only if they have to wait; see exchange.go.
func (s *session) run() {
	s.client = adopt(s.client)
	s.atEnd(func() { _ = s.client.Close() })
	s.ctx, s.cancel = context.WithCancel(s.f.ctx)
	s.atEnd(s.cancel)
	// Reading from the start also notices a client that gives up while it is held.
	receive(s.client, func(p packet, err error) {
		if err != nil || !p.isHandshakeResponse() {
			s.cancel()
			return
		}
		s.response = p
		s.arrive()
	})
	s.stats.waiting.Add(1)
	s.connect(&search{deadline: s.f.now() + s.settings.Hold})
}

// atEnd is a defer statement for the whole session.
func (s *session) atEnd(f func()) { s.cleanups = append(s.cleanups, f) }

// end must not block.
func (s *session) end() {
	for _, f := range slices.Backward(s.cleanups) {
		f()
	}
}

// search is what a client's attempts to connect have found so far.
type search struct {
	deadline         time.Duration
	failed           []target
	failure, refusal error
}

// connect holds the client until a server has sent its greeting. Until then the client has
// received nothing, so another server can be tried.
func (s *session) connect(tried *search) {
	l, to, err := s.awaitLink(tried)
	if err != nil {
		s.stats.waiting.Add(-1)
		s.turnAway(err)
		return
	}
	retry := func(err error) {
		s.f.leave(l, s.host)
		tried.failed = append(tried.failed, l.target)
		if errors.As(err, new(refusedError)) {
			tried.refusal = err
		}
		tried.failure = fmt.Errorf("cannot connect to %s: %s. %s", to.name, s.disclose(err.Error(), "it does not answer"), seeExplain)
		s.connect(tried)
	}
	s.attempt(l, func(greeting packet, err error) {
		if err != nil {
			go retry(err)
			return
		}
		s.stats.waiting.Add(-1)
		s.greet(greeting)
	})
}

// awaitLink joins the next link to try.
func (s *session) awaitLink(tried *search) (*link, route, error) {
	for s.ctx.Err() == nil {
		l, current := s.f.join(s.port, s.settings.Site, s.host, tried.failed)
		if l != nil {
			to := current.targets[l.target]
			if to.mysql && s.settings.ProxyProtocol {
				s.f.leave(l, s.host)
				return nil, route{}, errNoProxyProtocol
			}
			return l, to, nil
		}
		if tried.refusal != nil {
			return nil, route{}, tried.refusal
		}
		wait := tried.deadline - s.f.now()
		if len(tried.failed) > 0 {
			wait = min(wait, retryPause)
		} else {
			tried.failure = s.noRoute(current.routes)
		}
		if wait <= 0 {
			return nil, route{}, fmt.Errorf("%w (waited %v)", tried.failure, s.settings.Hold)
		}
		tried.failed = nil
		select {
		case <-current.replaced:
		case <-time.After(wait):
		case <-s.ctx.Done():
		}
	}
	return nil, route{}, s.ctx.Err()
}

func (s *session) attempt(l *link, then func(packet, error)) {
	ctx, cancel := context.WithCancel(s.ctx)
	stop := context.AfterFunc(l.ctx, cancel)
	finish := func(greeting packet, err error) {
		stop()
		cancel()
		then(greeting, err)
	}
	u := l.upstream
	leave, err := u.lobby.enter(ctx, u.limits.Load().lobbySize(), s.arrived, s.settings.Timeout)
	if err != nil {
		finish(nil, err)
		return
	}
	connecting, connected := context.WithTimeout(ctx, s.settings.Timeout)
	u.connect(connecting, s.client, func(g greeted) {
		connected()
		if g.greeting.is(markerError) {
			_ = g.conn.Close()
			u.avoid()
			g.err = refusedError(g.greeting)
		}
		if g.err != nil {
			leave()
			finish(nil, g.err)
			return
		}
		s.link, s.server, s.leaveLobby, s.id = l, g.conn, leave, g.greeting.connectionID()
		finish(g.greeting, nil)
	})
}

// turnAway ends a session that has found no server.
func (s *session) turnAway(err error) {
	defer s.end()
	if refusal, ok := errors.AsType[refusedError](err); ok {
		_, _ = s.client.Write(refusal)
	} else if s.ctx.Err() == nil {
		s.stats.noServer.Add(1)
		s.refuse(sqlcode.UnknownError, err)
	}
}

// greet passes on the server's greeting.
func (s *session) greet(greeting packet) {
	stop := context.AfterFunc(s.link.ctx, s.cancel)
	s.atEnd(func() {
		stop()
		_ = s.server.Close()
		s.leaveLobby()
		s.f.leaveSoon(s.link, s.host)
	})
	s.beginRunCheck()
	send(s.client, greeting, func(error) { s.expectResponse() }) // the reader notices a broken connection
}

// expectResponse leads to relay, or to drop if the client leaves or stays silent.
func (s *session) expectResponse() {
	u := s.link.upstream
	waiting, stopWaiting := context.WithTimeout(s.ctx, u.responseTimeout())
	claim := context.AfterFunc(waiting, s.drop)
	patience := time.AfterFunc(crowdedPatience, func() {
		u.lobby.awaitCrowd(waiting, crowdedPatience)
		stopWaiting()
	})
	s.accept = func() {
		if claim() {
			patience.Stop()
			stopWaiting()
			s.relay(s.response)
		}
	}
	s.arrive()
}

// arrive goes on once the response has both come and been expected, in either order.
func (s *session) arrive() {
	if s.arrivals.Add(1) == 2 {
		s.accept()
		s.accept, s.response = nil, nil // an idle connection needs neither
	}
}

// drop ends a session whose client has not answered the greeting.
func (s *session) drop() {
	defer s.end()
	_ = s.client.Close()
	s.stats.aborted.Add(1)
	s.link.upstream.abort(s.server)
}

func (s *session) noRoute(r routes) error {
	if s.port == Read {
		return errors.New("no replica is healthy, and the primary is missing or drained. " + seeExplain)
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
	// A polled socket has no deadlines. It cannot block here either, because one short packet fits its empty send buffer.
	_ = s.client.SetWriteDeadline(time.Now().Add(time.Second))
	_, _ = s.client.Write(errorPacket(code, fmt.Sprintf("Lockstep: cluster %s: %v", s.f.cluster, reason)))
	_ = s.client.Close()
}
