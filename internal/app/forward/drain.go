package forward

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A drain looks for silent connections every urgentPoll or gentlePoll.
	urgentPoll = 5 * time.Millisecond
	gentlePoll = 20 * time.Millisecond
	// askAgain is when the server is asked again about a connection on which nothing has happened, or after an error.
	askAgain = 250 * time.Millisecond
	// reportEvery is how often a drain logs the connections that it has closed.
	reportEvery = time.Second
)

// drainer closes the connections of one link between transactions, for as long as it has an order.
type drainer struct {
	order atomic.Pointer[order]
	// finished is the order for which no connection needs any more time.
	finished atomic.Pointer[order]
	// surveyAt is when the server is next asked about all connections. Only the drain's goroutine uses it.
	surveyAt time.Duration
	// caught wakes run for a reply that waits.
	caught  chan struct{}
	running bool // guarded by Forwarder.mu

	mu       sync.Mutex
	sessions map[*session]struct{}
}

// watch registers a connection, and returns the function that removes it.
func (d *drainer) watch(s *session) func() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sessions[s] = struct{}{}
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.sessions, s)
	}
}

func (d *drainer) list() []*session {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.sessions))
}

func (d *drainer) connectionIDs() (ids []uint32) {
	for _, s := range d.list() {
		ids = append(ids, s.id)
	}
	return ids
}

// review renews the orders of all links. The caller holds f.mu.
func (f *Forwarder) review() {
	now, current := f.now(), f.current.Load()
	for t, l := range f.links {
		o := order{reason: current.targets[t].leaving, port: t.port, since: now, patience: current.targets[t].patience}
		if f.stopping {
			o.reason = shutdown
		}
		if o.reason == stay {
			l.drainer.order.Store(nil)
			continue
		}
		if before := l.drainer.order.Load(); before == nil || before.reason != o.reason {
			l.drainer.order.Store(&o)
		}
		if !l.drainer.running && l.sessions.Load() > 0 && f.ctx.Err() == nil {
			l.drainer.running = true
			f.wg.Go(func() { f.drain(l) })
		}
	}
}

// nextOrder returns nil when a link's drain has ended.
func (f *Forwarder) nextOrder(l *link) *order {
	f.mu.Lock()
	defer f.mu.Unlock()
	o := l.drainer.order.Load()
	if l.drainer.running = o != nil && l.sessions.Load() > 0 && l.ctx.Err() == nil; !l.drainer.running {
		return nil
	}
	return o
}

// drain carries out the orders of a link.
func (f *Forwarder) drain(l *link) {
	server := activities{f: f, link: l}
	defer server.disconnect()
	server.read() // the last call has no time for a login
	var closed int
	var why reason
	var reportedAt time.Duration
	defer func() { f.reportDrained(l, why, closed) }()
	for o := f.nextOrder(l); o != nil; o = f.nextOrder(l) {
		if now := f.now(); o.reason != why || now-reportedAt >= reportEvery {
			f.reportDrained(l, why, closed)
			closed, why, reportedAt = 0, o.reason, now
		}
		closed += f.closeIdle(l, o, &server)
		pause := gentlePoll
		if o.urgent() {
			pause = urgentPoll
		}
		select {
		case <-time.After(pause):
		case <-l.drainer.caught:
		case <-l.ctx.Done():
		}
	}
}

func (f *Forwarder) reportDrained(l *link, why reason, closed int) {
	if closed == 0 {
		return
	}
	f.mu.Lock()
	name := l.name
	f.mu.Unlock()
	f.fullLog.Info().Str("event", "connections_drained").Str("port", string(l.port)).Str("server", name).Str("reason", string(why)).
		Int("connections", closed).Msg("closed client connections between transactions")
}

// closeIdle asks the server about the connections that could be closed, and returns how many it has closed.
// The answer counts only for those on which nothing has happened since before the question.
func (f *Forwarder) closeIdle(l *link, o *order, server *activities) (closed int) {
	now, asked := f.now(), map[*session]uint64{}
	for _, s := range l.drainer.list() {
		if mark, ok := s.candidate(now, o); ok {
			asked[s] = mark
		}
	}
	if len(asked) == 0 && (!o.overtime(now) || now < l.drainer.surveyAt) {
		return 0
	}
	survey := l.drainer.beginSurvey(o, now)
	found := server.read()
	if l.drainer.order.Load() == nil { // withdrawn meanwhile
		found = nil
	}
	if o.overtime(now) && (found != nil || server.failures >= maxFailures) {
		l.drainer.endSurvey(o, f.now(), survey, found)
	}
	for s, mark := range asked {
		if s.retire(mark, found[s.id]) {
			closed++
			s.stats.drained.Add(1)
		}
	}
	return closed
}

// Drain closes all connections between transactions, and returns when none is left or after LeaveTime.
// The monitor must still be running, and Handle must no longer be called.
func (f *Forwarder) Drain() {
	f.mu.Lock()
	f.stopping = true
	f.pacer.Lift()
	f.review()
	f.mu.Unlock()
	for end := f.now() + LeaveTime; f.now() < end && f.stats[Write].open.Load()+f.stats[Read].open.Load() > 0; {
		time.Sleep(time.Millisecond)
	}
}
