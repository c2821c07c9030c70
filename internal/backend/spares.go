package backend

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/locks"
)

// spareCount is enough for the statements of a promotion until the first spare has been replaced.
const spareCount = allowance.Reserve - 1

// spares are side connections that log in before an operation needs them. Each carries one batch and is then closed, so
// a batch inherits no session state, and a later KILL of its connection hits no other batch.
type spares struct {
	mu   sync.Mutex
	list []*spare
	// wanted is true while statements are expected. failed ends the logins for the rest of that time.
	wanted, failed bool
	started        int
}

// spare counts against the limit but has no turn, so it gives way to every connection that has one.
type spare struct {
	// offer delivers the session once it has logged in. It is closed when the spare is gone.
	offer chan *session
	// unwanted ends when the spare is to be closed, and evicted when it must also stop counting at once.
	unwanted, evicted context.Context
	retire, evict     context.CancelFunc
}

// Expect tells the fleet whether an operation is about to send statements. It must be called in every tick. It is for
// package monitor.
func (f *Fleet) Expect(statements bool) {
	for _, p := range f.probers {
		p.spares.want(statements)
		p.addSpares()
	}
}

func (c *spares) want(wanted bool) {
	c.mu.Lock()
	c.wanted, c.failed = wanted, c.failed && wanted
	c.mu.Unlock()
	if !wanted {
		c.retire()
	}
}

// retire closes all spares.
func (c *spares) retire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, sp := range c.list {
		sp.retire()
	}
}

// giveUp follows a failed login: the server may be full or stalled, or may count wrong passwords.
func (c *spares) giveUp() {
	c.mu.Lock()
	c.failed = true
	c.mu.Unlock()
	c.retire()
}

func (c *spares) remove(sp *spare) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = slices.DeleteFunc(c.list, func(other *spare) bool { return other == sp })
}

// evictOldest reports whether there was a spare to make room. The oldest is the least likely to be in its handshake.
func (c *spares) evictOldest() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.list) == 0 {
		return false
	}
	c.list[0].evict()
	c.list = c.list[1:]
	return true
}

// claimOldest returns nil if no spare is usable.
func (c *spares) claimOldest() *spare {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.list, func(sp *spare) bool { return sp.unwanted.Err() == nil })
	if i < 0 {
		return nil
	}
	sp := c.list[i]
	c.list = slices.Delete(c.list, i, i+1)
	return sp
}

// take waits for the login of the oldest spare. It returns nil if the caller has to log in itself.
func (c *spares) take(ctx context.Context) *session {
	sp := c.claimOldest()
	if sp == nil {
		return nil
	}
	defer sp.evict()
	select {
	case s := <-sp.offer:
		return s
	case <-ctx.Done():
		return nil
	}
}

// makeRoom closes one side connection that has no turn.
func (p *prober) makeRoom() {
	if !p.spares.evictOldest() {
		p.side.closeIdle()
	}
}

// addSpares starts the missing logins, if the server is distant and this monitor may change it.
func (p *prober) addSpares() {
	c := &p.spares
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.wanted || c.failed || !p.distant.Load() || p.lastCheck.Load() == nil || p.shut.Load() != nil {
		return
	}
	for range min(spareCount-len(c.list), p.sideLimit.Room()) {
		sp := &spare{offer: make(chan *session)}
		sp.evicted, sp.evict = context.WithCancel(p.f.ctx)
		sp.unwanted, sp.retire = context.WithTimeout(sp.evicted, spareLife(p.f.cfg.Timing, c.started))
		c.list = append(c.list, sp)
		c.started++
		go p.keepSpare(sp)
	}
}

// spareLife ends well before wait_timeout, and within the two timeouts after which lockstepctl server add takes a
// connection for an older monitor. It varies, so that the spares are not all replaced at once.
func spareLife(t locks.Timing, serial int) time.Duration {
	longest := min(t.Timeout*3/2, t.WaitTimeout*3/5)
	return longest - time.Duration(serial%spareCount)*longest/6
}

// keepSpare runs until the spare has been taken or no longer counts.
func (p *prober) keepSpare(sp *spare) {
	defer p.spares.remove(sp)
	defer sp.evict()
	t := &turn{p: p} // it only notes the connection
	// Only an eviction interrupts the login, because servers count aborted handshakes.
	login, cancel := context.WithTimeout(sp.evicted, p.f.cfg.Timing.Timeout)
	defer cancel()
	s, err := openSession(login, t.through(p.srv), p.f.cfg.Timing.WaitTimeout, "")
	if err == nil {
		s.stop = p.f.hang.add(s.net, sp.retire)
		if sp.handOver(s) {
			return
		}
		s.goodbye()
	} else if sp.evicted.Err() == nil {
		p.spares.giveUp()
	}
	close(sp.offer)
	if t.conn != nil {
		t.conn.AfterEnd(sp.evict)
		<-sp.evicted.Done()
		_ = t.conn.Cut()
	}
}

// handOver reports whether the session was taken while it was wanted.
func (sp *spare) handOver(s *session) bool {
	if sp.unwanted.Err() != nil {
		return false
	}
	select {
	case sp.offer <- s:
		return true
	case <-sp.unwanted.Done():
		return false
	}
}

// connectForBatch returns a session, and any guard that must precede the batch. A login shows that the server is not
// frozen. A spare's login is older, so its batch fails if it begins more than a lease after the last lock check.
func (t *turn) connectForBatch(ctx context.Context) (s *session, guard string, err error) {
	p, lease := t.p, t.p.f.cfg.Timing.Lease
	if check := p.lastCheck.Load(); check != nil && p.f.cfg.Now()-check.SentAt < lease/4 {
		if s = p.spares.take(ctx); s != nil {
			t.adopt(s)
			p.addSpares()
			return s, check.stamp() + locks.FreshStatement(lease) + ";", nil
		}
	}
	s, err = t.connect(ctx)
	return s, "", err
}
