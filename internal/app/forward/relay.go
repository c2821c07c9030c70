package forward

import (
	"context"
	"net"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/proxyproto"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

// relay sends the client's handshake response and starts to copy both ways, until the server closes, a side fails or the link is cut.
func (s *session) relay(response packet) {
	stop := context.AfterFunc(s.link.ctx, s.cut)
	s.atEnd(func() { stop() })
	began, encrypted := s.f.now(), response.requestsTLS()
	s.encrypted, s.connected, s.flow.lastData, s.flow.requestedAt = encrypted, began, began, began
	s.atEnd(s.link.drainer.watch(s))
	if encrypted {
		s.tlsReads = 2 // the client's hello, and its answer to the server's
	}
	if g := s.link.gate; g != nil {
		s.timer.request(began)
		s.atEnd(g.watch(&s.timer))
	}
	if s.settings.ProxyProtocol {
		response = append(proxyproto.Header(s.client.RemoteAddr(), s.client.LocalAddr()), response...)
	}
	// The server may reject the response as malformed.
	s.link.upstream.afterSpending(func() { send(s.server, response, s.startStreams) })
}

// startStreams takes the result of sending the handshake response.
func (s *session) startStreams(err error) {
	if err != nil {
		s.end()
		return
	}
	s.f.wg.Add(1)
	requests := &stream{s: s, from: s.client, to: s.server}
	replies := &stream{s: s, from: s.server, to: s.client, replies: true}
	requests.start()
	if s.encrypted {
		replies.start()
	} else {
		s.relayLogin(replies)
	}
}

// repliesEnded also ends the requests.
func (s *session) repliesEnded() {
	defer s.f.wg.Done()
	s.cancel()
	_ = s.client.Close()
	s.finishIfLast()
}

// requestsEnded ends the session. A client that has only finished sending still gets its replies.
func (s *session) requestsEnded(finished bool) {
	closeServer := func() {
		if finished && s.link.ctx.Err() == nil {
			closeWrite(s.server)
			s.finishIfLast()
		} else {
			s.finish()
		}
	}
	mayAbortHandshake := s.link.ctx.Err() == nil && !s.loggedIn.Load() && s.f.now()-s.connected < loginWindow
	if !mayAbortHandshake {
		closeServer()
		return
	}
	s.link.upstream.afterSpending(func() {
		if s.encrypted && s.port == Read {
			s.link.upstream.recheck()
		}
		closeServer()
	})
}

// finishIfLast leaves it to the other stream to finish the session, unless that has done the same.
func (s *session) finishIfLast() {
	if s.endedStreams.Add(1) == 2 {
		s.finish()
	}
}

func (s *session) finish() {
	if s.link.ctx.Err() != nil {
		s.cut()
	}
	s.end()
}

// relayLogin copies the server's packets until it accepts the login, and then starts the stream of replies.
func (s *session) relayLogin(replies *stream) {
	delivered := func(err error) {
		if err != nil {
			replies.end()
			return
		}
		s.flow.delivered(s.f.now())
		if s.loggedIn.Load() {
			replies.start()
		} else {
			s.relayLogin(replies)
		}
	}
	receive(s.server, func(p packet, err error) {
		if err != nil {
			replies.end()
			return
		}
		if p.is(markerOK) {
			s.loggedIn.Store(true)
			s.link.upstream.refund()
			s.leaveLobby()
		} else if p.isError(sqlcode.ConCount) {
			s.link.upstream.avoid()
		}
		s.flow.reply(s.f.now(), p)
		send(s.client, p, delivered)
	})
}

// hold waits until data may be passed on, and returns false if it must not be. It is nil if there is nothing to wait for.
type hold func(ctx context.Context) bool

// admitRequest must not block, nor keep the chunk.
func (s *session) admitRequest(chunk []byte) hold {
	now := s.f.now()
	admitted, validation, begins := s.flow.request(now, chunk)
	var wait time.Duration
	if admitted && begins && s.port == Write && s.tlsReads == 0 {
		wait = s.f.pacer.Turn(now)
	}
	kills := s.link.gate != nil && !s.encrypted && startsWith(chunk, "KILL")
	caught := admitted && validation && s.activeOrder(now) != nil
	if admitted && !caught && wait == 0 && s.leased(s.f.current.Load(), now, true) {
		s.noteRequest(now, kills)
		return nil
	}
	return func(ctx context.Context) bool {
		if !admitted || (caught && !s.catch(ctx, s.f.now(), true)) {
			<-ctx.Done() // the last reply may still be on its way
			return false
		}
		if wait > 0 && !s.awaitTurn(ctx, wait) {
			return false
		}
		s.noteRequest(s.f.now(), kills)
		return s.awaitLease(ctx, true)
	}
}

// noteRequest tells the gate about a request that is about to be passed on.
func (s *session) noteRequest(now time.Duration, kills bool) {
	s.timer.request(now)
	if kills {
		s.link.gate.killedAt.Store(int64(now))
	}
}

// awaitTurn delays a request for max_catch_up.
func (s *session) awaitTurn(ctx context.Context, wait time.Duration) bool {
	s.flow.park(true, s.f.now())
	err := s.f.pacer.Wait(ctx, wait)
	s.flow.park(false, s.f.now())
	return err == nil
}

// admitReply must not block, nor keep the chunk.
func (s *session) admitReply(chunk []byte) hold {
	g, now := s.link.gate, s.f.now()
	mayEnd := s.flow.reply(now, chunk)
	needs := noCheck
	if g != nil {
		needs = g.checkFor(&s.timer, now, len(chunk))
	}
	if needs == noCheck && s.runChecked() && (!mayEnd || !s.hurried(now)) && s.leased(s.f.current.Load(), now, false) {
		return nil
	}
	return func(ctx context.Context) bool {
		if needs != noCheck && !s.awaitGate(ctx, needs) { // first, because the gate takes the present for the reply's arrival
			return false
		}
		if !s.awaitRunCheck(ctx) {
			return false
		}
		if now := s.f.now(); mayEnd && s.hurried(now) {
			s.catch(ctx, now, false)
		}
		return s.awaitLease(ctx, false)
	}
}

// awaitGate ends the connection rather than pass on a doubtful reply, so that the client knows the outcome to be unknown.
func (s *session) awaitGate(ctx context.Context, needs check) bool {
	err := s.link.gate.await(ctx, needs, max(s.settings.Hold, s.settings.Timeout))
	if err != nil && ctx.Err() == nil {
		s.stats.cut.Add(1)
		s.f.fullLog.Warn().Str("event", "reply_withheld").Stringer("client", s.client.RemoteAddr()).Err(err).
			Msg("the connection was closed because its reply could confirm a commit that no replica has")
	}
	return err == nil
}

// leased is false for a write connection while its server is not the published primary. It needs a reading of
// the clock for every chunk: after the process was frozen, data can arrive before any timer has fired.
func (s *session) leased(current *snapshot, now time.Duration, request bool) bool {
	if s.port == Read {
		return true
	}
	if o := s.link.drainer.order.Load(); request && (o.closing(now) || s.sidelined(o)) {
		return false
	}
	return current.passes(s.link.target, now, request)
}

func (s *session) awaitLease(ctx context.Context, request bool) bool {
	parked := false
	defer func() {
		if parked {
			s.flow.park(false, s.f.now())
		}
	}()
	for {
		current, now := s.f.current.Load(), s.f.now()
		if s.leased(current, now, request) {
			return true
		}
		if request && !parked {
			parked = true
			s.flow.park(true, now)
		}
		select {
		case <-current.replaced:
		case <-ctx.Done():
			return false
		}
	}
}

// cut resets the server's connection, so that the kernel cannot deliver queued statements to a former primary later.
func (s *session) cut() {
	if tcp, ok := s.server.(interface{ SetLinger(seconds int) error }); ok {
		_ = tcp.SetLinger(0)
	}
	_ = s.server.Close()
	_ = s.client.Close()
}

// closeWrite makes the server end the connection once it has answered what it has received.
func closeWrite(server net.Conn) {
	if half, ok := server.(interface{ CloseWrite() error }); !ok || half.CloseWrite() != nil {
		_ = server.Close()
	}
}
