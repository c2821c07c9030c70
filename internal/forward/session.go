package forward

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"
)

const (
	// retryPause separates attempts to reach servers that the view still allows.
	retryPause = 100 * time.Millisecond
	// loginWindow is the age at which a session counts as logged in. TLS hides the actual result.
	loginWindow = time.Minute
)

var errNoProxyProtocol = errors.New("MySQL does not accept the PROXY protocol; remove proxy_protocol from the configuration")

// session is one client connection.
type session struct {
	f        *Forwarder
	port     Port
	settings *Settings
	stats    *stats
	client   net.Conn

	link     *link
	server   net.Conn
	loggedIn atomic.Bool
	timer    replyTimer
}

func (s *session) run() {
	defer s.client.Close()
	ctx, cancel := context.WithCancel(s.f.ctx)
	defer cancel()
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
	if err != nil {
		if ctx.Err() == nil {
			s.stats.noServer.Add(1)
			s.refuse(codeUnknownError, err)
		}
		return
	}
	defer s.link.sessions.Add(-1)
	defer s.server.Close()
	defer context.AfterFunc(s.link.ctx, cancel)()

	_, _ = s.client.Write(greeting) // the reader notices a broken connection
	if greeting.is(markerError) {
		return
	}
	select {
	case p := <-response:
		s.relay(ctx, cancel, p)
		return
	case <-ctx.Done():
	case <-time.After(s.link.upstream.responseTimeout()):
	}
	_ = s.client.Close()
	s.stats.aborted.Add(1)
	s.link.upstream.spend()
}

// connect holds the client until a server has sent its greeting. Until then the client has
// received nothing, so another server can be tried.
func (s *session) connect(ctx context.Context) (packet, error) {
	s.stats.waiting.Add(1)
	defer s.stats.waiting.Add(-1)
	deadline := s.f.now() + s.settings.Hold
	var failed []target
	var failure error
	for ctx.Err() == nil {
		l, current := s.f.join(s.port, s.settings.Site, failed)
		if l != nil {
			to := current.targets[l.target]
			if to.mysql && s.settings.ProxyProtocol {
				l.sessions.Add(-1)
				return nil, errNoProxyProtocol
			}
			greeting, err := s.attempt(ctx, l)
			if err == nil {
				return greeting, nil
			}
			l.sessions.Add(-1)
			failed = append(failed, l.target)
			failure = fmt.Errorf("cannot connect to %s: %s", to.name, s.disclose(err.Error(), "it does not answer"))
			continue
		}
		wait := deadline - s.f.now()
		if len(failed) > 0 {
			wait = min(wait, retryPause)
		} else {
			failure = s.noRoute(current.routes)
		}
		if wait <= 0 {
			return nil, fmt.Errorf("%w (waited %v; see lockstepctl explain)", failure, s.settings.Hold)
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
	ctx, cancel := context.WithTimeout(ctx, s.settings.Timeout)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	g := l.upstream.connect(ctx)
	s.link, s.server = l, g.conn
	return g.greeting, g.err
}

func (s *session) noRoute(r routes) error {
	if s.port == Read {
		return errors.New("no replica is healthy, and the primary is missing or drained")
	}
	return errors.New("no primary: " + s.disclose(r.reason, r.publicReason))
}

// disclose keeps accounts and addresses from remote clients, which have not authenticated.
func (s *session) disclose(local, remote string) string {
	if addrPort(s.client.RemoteAddr()).Addr().IsLoopback() {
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
