package forward

import (
	"context"
	"sync"
	"time"
)

const (
	// catchTime bounds how long a reply waits for the server to say whether it ends a unit of work.
	catchTime = 100 * time.Millisecond
	// overtimeCatch replaces it after a switchover's grace. Otherwise no busy connection to a slow or distant server would ever end.
	// It also applies at the end of a slow transaction, because the next one might not fit into the drain.
	overtimeCatch = time.Second
	// catchTries is how often the server is asked about it: it shows a connection as busy for a moment after a reply.
	catchTries = 3
	// catchBudget is the delay after which only the replies that may end a transaction are held in it.
	catchBudget = 100 * time.Millisecond
	// noAnswer is the silence after which a request may be one that gets no reply, or that no other follows.
	noAnswer = 500 * time.Millisecond
)

// flow is what a drain knows of the traffic on one connection.
type flow struct {
	mu sync.Mutex
	// chunks changes with all data in either direction, before it is passed on.
	chunks uint64
	// lastData is when the last chunk was read or delivered.
	lastData time.Duration
	// requestedAt is when the last request was read.
	requestedAt time.Duration
	// open is true if the last OK packet that was not encrypted showed a transaction. The server's lists omit
	// one that has not used a table yet.
	open bool
	// asking is true while a request awaits its reply, and replying while a reply has not been delivered.
	asking, replying bool
	// retired is true once no further request is passed on.
	retired bool
	// catch is closed to release a reply, or a ping, that waits for the server's answer.
	catch chan struct{}
	tries int
	// unfinished is true if the server was still running the statement at the last catch.
	unfinished bool
	// holding is true if the last survey has found a lock outside a transaction.
	holding bool
	// pinging is true while a ping has not been passed on.
	pinging bool
	// caught is for how long replies have been held in all.
	caught time.Duration
	// parked is true while a request waits for a primary.
	parked bool
	// overhead is what TLS adds to each request.
	overhead  int
	measuring bool
	work      work
	turns     turns
	// asked and askedAt are chunks and the time when the server was last asked.
	asked   uint64
	askedAt time.Duration
}

// request notes bytes from the client, and reports whether they may be passed on, whether they are a pool's ping, and
// whether they begin a transaction that may write.
func (w *flow) request(now time.Duration, chunk []byte) (admitted, validation, begins bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.measuring {
		w.measure(chunk)
	}
	if w.chunks, w.lastData = w.chunks+1, now; !w.asking {
		w.requestedAt = now
		w.asking = w.work.request(now, chunk, w.overhead)
		validation = w.asking && !w.replying && w.work.last == ping && w.work.validated(now)
		begins = w.asking && w.takesTurn(chunk)
	}
	return !w.retired, validation, begins
}

// takesTurn applies to a request that gets a reply. The caller holds the lock.
func (w *flow) takesTurn(chunk []byte) bool {
	if w.overhead > 0 {
		return w.turns.encrypted(w.work.last)
	}
	if c, rest := firstCommand(chunk, 0); c == closeStatement {
		chunk = rest
	}
	// Packets that continue a command, such as those of a login, have a sequence number.
	return len(chunk) > headerSize && chunk[headerSize-1] == 0 && w.turns.plain(chunk)
}

// reply notes bytes from the server, and reports whether they may end a unit of work: they are the first since a request,
// or a short sequel to a reply that was caught too early.
func (w *flow) reply(now time.Duration, chunk []byte) (mayEnd bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	mayEnd = w.asking || w.unfinished && len(chunk)-w.overhead <= maxBareOK
	w.work.took = now - w.requestedAt
	if w.asking {
		w.unfinished = false
		w.work.reply(len(chunk) - w.overhead)
		if status, ok := packet(chunk).status(); ok {
			w.turns.replied(status)
			if w.open = w.turns.inside; !w.open {
				w.work.bracket.refute()
			}
		}
	}
	w.chunks, w.lastData, w.asking, w.replying = w.chunks+1, now, false, true
	return mayEnd
}

// delivered notes that they have been passed on.
func (w *flow) delivered(now time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.chunks, w.lastData, w.replying = w.chunks+1, now, false
}

// inTransaction reports whether the traffic shows a transaction. The caller holds the lock.
func (w *flow) inTransaction(now time.Duration) bool {
	return w.open || (w.overhead > 0 || w.asking) && w.work.bracket.open(now)
}

// habits needs the lock.
func (s *session) habits(o *order, now time.Duration) habits {
	w := &s.flow.work
	return habits{spared: o.since-s.connected < youth || w.validated(now), slow: w.bracket.slow, repeats: w.units >= repeatedUnits}
}

// activeOrder returns nil unless a drain is in progress and requests still pass.
func (s *session) activeOrder(now time.Duration) *order {
	if o := s.link.drainer.order.Load(); o != nil && !s.f.current.Load().targets[s.link.target].frozen(now) {
		return o
	}
	return nil
}

// hurried reports whether a drain closes the connection even if it does not fall silent.
func (s *session) hurried(now time.Duration) bool {
	o := s.activeOrder(now)
	if o == nil || !o.urgent() || s.stragglesIn.Load() == o { // the switchover may be about to cut a straggler
		return false
	}
	s.flow.mu.Lock()
	defer s.flow.mu.Unlock()
	return now >= o.hurriedFrom(s.habits(o, now))
}

// catch holds a reply or a pool's ping until the server has said whether the connection can end there.
// It reports whether the connection goes on.
func (s *session) catch(ctx context.Context, now time.Duration, pinging bool) bool {
	w, catch := &s.flow, make(chan struct{})
	w.mu.Lock()
	if w.retired || w.catch != nil || (!pinging && !w.holding && w.work.validated(now)) {
		defer w.mu.Unlock()
		w.work.lostTrack()
		return !w.retired
	}
	if !pinging && !w.holding && w.caught >= catchBudget && w.work.inTransaction && !w.work.short {
		w.mu.Unlock()
		return true
	}
	w.catch, w.tries, w.pinging = catch, catchTries, pinging
	endsSlowWork := w.work.bracket.slow && w.work.last.endsTransaction()
	w.mu.Unlock()
	select {
	case s.link.drainer.caught <- struct{}{}:
	default:
	}
	s.awaitRelease(ctx, now, catch, endsSlowWork)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.caught += s.f.now() - now; w.catch == catch {
		w.catch = nil
		w.work.lostTrack()
	}
	return !w.retired
}

// awaitRelease gives up early if the primary is withdrawn, because the connection is then about to be cut.
func (s *session) awaitRelease(ctx context.Context, began time.Duration, catch <-chan struct{}, endsSlowWork bool) {
	for {
		limit, now, current := catchTime, s.f.now(), s.f.current.Load()
		if o := s.link.drainer.order.Load(); o != nil && (o.overtime(now) || o.reason == switchover && endsSlowWork) {
			limit = overtimeCatch
		}
		if now-began >= limit || s.port == Write && !current.passes(s.link.target, now, true) {
			return
		}
		select {
		case <-catch:
			return
		case <-ctx.Done():
			return
		case <-current.replaced:
		case <-time.After(min(began+limit-now, catchTime)):
		}
	}
}

// candidate reports whether to ask the server about the connection, and returns the mark for retire.
func (s *session) candidate(now time.Duration, o *order) (mark uint64, ok bool) {
	w := &s.flow
	w.mu.Lock()
	defer w.mu.Unlock()
	h := s.habits(o, now)
	h.spared = h.spared || w.work.begins()
	silence, quiet := now-w.lastData, o.quiet(now, h)
	switch {
	case w.retired, w.parked:
		return 0, false
	case w.catch != nil:
		return w.chunks, true
	case w.replying, w.inTransaction(now), silence < quiet, (w.asking || w.work.continues()) && silence < noAnswer,
		w.asked == w.chunks && now-w.askedAt < askAgain:
		return 0, false
	}
	w.asked, w.askedAt = w.chunks, now
	return w.chunks, true
}

// retire ends the connection if the server's answer allows it, and reports whether it did. The lock keeps the
// client's bytes back meanwhile: a request has either changed the mark, or never reaches the server.
func (s *session) retire(mark uint64, state SessionState) bool {
	w, a := &s.flow, state.Activity
	w.mu.Lock()
	defer w.mu.Unlock()
	if a == WasReading && w.work.ended && (!w.asking || w.work.last == ping) {
		a = Idle
	}
	switch {
	case w.chunks != mark:
		return false
	case w.catch != nil && state.Running && w.tries > 1:
		w.tries--
	case w.catch != nil:
		w.unfinished = state.Running
		s.release(a)
	case a != Idle, w.replying, unread(s.server), unread(s.client):
	case w.asking:
		w.retired = true
		closeWrite(s.server) // if the request is still on its way, the client gets the reply
	default:
		s.hangUp()
	}
	return w.retired
}

// release ends a catch, and the connection too if its client has finished. The caller holds the lock.
func (s *session) release(a Activity) {
	w := &s.flow
	switch open := w.inTransaction(s.f.now()); {
	case w.pinging && a == Idle && !open:
		s.hangUp()
	case !w.pinging && w.work.ends(a) && !w.asking && !open:
		w.retired = true
		cork(s.client) // a pool that gets the end together with the reply does not use the connection again
		closeWrite(s.server)
	}
	close(w.catch)
	w.catch = nil
}

// hangUp ends a connection on which the server has nothing to answer. The caller holds the lock.
func (s *session) hangUp() {
	s.flow.retired = true
	_ = s.client.Close()
	closeWrite(s.server) // a request that has been read is held until the server's side ends
}

// park notes whether a request waits in the port, where the server cannot see it.
func (w *flow) park(parked bool, now time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.chunks, w.parked, w.lastData = w.chunks+1, parked, now
}

// encrypt takes in the client's answer to the server's TLS hello.
func (w *flow) encrypt(flight []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.measure(flight)
}

// measure finds out what TLS adds to each request. The caller holds the lock.
func (w *flow) measure(flight []byte) {
	overhead, known := overheadOf(flight)
	w.overhead, w.measuring, w.work = overhead, !known, work{} // the handshake was no command
}
