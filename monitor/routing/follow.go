package routing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/throttle"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// apply takes over a new view.
func (r *Router) apply(v View) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed.Load() {
		return
	}
	old := r.state.Load()
	now := Now()
	r.viewed.Store(int64(now))
	next := &state{primaryAt: -1, reason: v.Reason, last: old.last, draining: v.Drain != nil && v.Drain.Hold}
	if next.replication = v.replication; v.Primary == "" { // statements can still be running on the last primary
		next.replication.Lossless, next.replication.Stalled = old.replication.Lossless, old.replication.Stalled
	}
	var servers []Server
	servers, next.omitted = r.selectServers(v, old.last)
	kept := map[string]*Node{}
	for _, s := range servers {
		key := s.Address + "|" + s.Site
		n := r.nodes[s.Name]
		if n == nil || n.key != key {
			made, err := r.newNode(s, key)
			if err != nil {
				next.reason = err.Error()
				continue
			}
			n = made
		}
		kept[s.Name] = n
		if dialer.UsesSystem(n.config) {
			dialer.System.Refresh(n.address) // any server can become the primary while the name servers are down
		}
		r.note(n, s, old, next, now)
	}
	switch i := slices.IndexFunc(next.servers, func(s Server) bool { return s.Name == v.Primary }); {
	case v.Primary == "":
	case i >= 0 && now < v.Until:
		next.primaryAt, next.until, next.last, next.readLeaseEnd = i, v.Until, next.nodes[i], v.readLeaseEnd
		if next.renewBy = v.Until; old.primaryAt >= 0 && next.last == old.last && !readLeaseHolds(v.readLeaseEnd, now) {
			next.renewBy = old.renewBy
		}
	case i >= 0:
		next.reason = expiredReason
	case next.reason == v.Reason:
		next.reason = fmt.Sprintf("the view names %s as the primary, but does not list it", v.Primary)
	}
	if next.heldSince = now; old.draining && old.last == next.last {
		next.heldSince = old.heldSince
	}
	gone := r.nodes
	r.nodes = kept
	r.swap(old, next, now)
	if next.draining {
		r.pacer.Lift()
	} else {
		r.pacer.Follow(now, throttle.Signal(v.Backlog), next.until)
	}
	r.firstOnce.Do(func() { close(r.first) })
	for name, n := range gone {
		if kept[name] != n {
			n.close()
		}
	}
	if next.last != nil && (next.draining || next.primaryAt >= 0) {
		next.last.writes.markDrained(next.draining)
	}
	if next.awaitsMarks() && !old.awaitsMarks() {
		r.sweeper.Reset(0)
	}
	for i, n := range next.nodes {
		if n != next.last && next.servers[i].silent {
			n.writes.cutOld() // a replaced primary that has frozen would never answer
		}
		n.leaveMarked(old.marksOf(n), next.servers[i].marks)
		n.reads.prune()
		n.writes.prune()
		if next.draining {
			n.writes.closeIdle(func(*realConn) bool { return true })
		}
	}
}

// selectServers returns the servers to use, by name and each once, and how many are omitted because a set holds
// only maxServers. The current and the last primary come first, then readable replicas; among equals, those in use.
func (r *Router) selectServers(v View, last *Node) (servers []Server, omitted int) {
	byName := func(a, b Server) int { return cmp.Compare(a.Name, b.Name) }
	servers = slices.SortedStableFunc(slices.Values(v.Servers), byName)
	servers = slices.CompactFunc(servers, func(a, b Server) bool { return a.Name == b.Name })
	if len(servers) <= maxServers {
		return servers, 0
	}
	rank := func(s Server) int {
		n := r.nodes[s.Name]
		return slices.Index([]bool{s.Name == v.Primary, n != nil && n == last, s.Readable && n != nil, s.Readable, n != nil, true}, true)
	}
	slices.SortStableFunc(servers, func(a, b Server) int { return cmp.Compare(rank(a), rank(b)) })
	slices.SortFunc(servers[:maxServers], byName)
	return servers[:maxServers], len(servers) - maxServers
}

// note puts a server into the next state.
func (r *Router) note(n *Node, s Server, old, next *state, now time.Duration) {
	i := len(next.nodes)
	next.nodes, next.servers = append(next.nodes, n), append(next.servers, s)
	was := slices.Index(old.nodes, n)
	if s.Readable {
		next.readable |= 1 << i
		if was >= 0 && old.readable&(1<<was) == 0 {
			n.backAt.Store(int64(now))
		}
	} else if was >= 0 && old.readable&(1<<was) != 0 {
		time.AfterFunc(r.opts.DialTimeout, func() { r.cutHung(n) })
	}
	if s.Position.IsEmpty() {
		if !s.Readable {
			n.known.Store(nil)
		}
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	goesOn := s.Readable && was >= 0 && old.readable&(1<<was) != 0
	if goesOn && s.Position.Equal(n.shown) && n.known.Load() != nil {
		return // the view was only prolonged
	}
	known := s.Position
	// What it was seen to have since the view before may be newer than this one, unless its history
	// has begun anew, as with reset-replication.
	if goesOn && !shorter(s.Position, n.shown) {
		known = later(n.learned, s.Position)
	}
	n.shown, n.learned = s.Position, gtid.Position{}
	n.known.Store(&known)
}

// shorter reports whether a position lacks something of one of before.
func shorter(p, before gtid.Position) bool {
	for g := range before.All() {
		if now, ok := p.Get(g.Domain); !ok || now.Seq < g.Seq {
			return true
		}
	}
	return false
}

// cutHung ends what is still under way on a replica that is left out, if it does not even let
// anybody connect: it may hang, and would never answer.
func (r *Router) cutHung(n *Node) {
	s := r.state.Load()
	if i := slices.Index(s.nodes, n); r.closed.Load() || (i >= 0 && s.readable&(1<<i) != 0) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), r.opts.DialTimeout)
	defer cancel()
	c, err := n.reads.dial(ctx)
	switch {
	case err == nil:
		c.close()
	case errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil:
		n.reads.revoke(true)
	}
}

// swap makes next the state, and ends the connections to a primary that is none
// any more. r.mu is held.
func (r *Router) swap(old, next *state, now time.Duration) {
	r.state.Store(next)
	r.expiry.Stop()
	if next.primaryAt >= 0 {
		r.expiry.Reset(next.until - now)
	}
	if old.last != nil && next.last != old.last {
		old.last.writes.revoke(r.opts.HardCut)
		if !r.opts.HardCut {
			time.AfterFunc(r.opts.DialTimeout, func() { r.giveUp(old.last) })
		}
		r.stats.changes.Add(1)
	}
	before, after := nameAt(old), nameAt(next)
	if before != after && next.primaryAt >= 0 {
		next.last.suspect.Store(false)
	}
	r.moved.signal()
	if before != after && r.opts.OnChange != nil {
		select {
		case r.changes <- struct{}{}:
		default: // it is told of the newest anyway
		}
	}
}

// giveUp ends what is still under way on a former primary that has not become a replica: it
// may hang, and would never answer.
func (r *Router) giveUp(n *Node) {
	s := r.state.Load()
	if i := slices.Index(s.nodes, n); i < 0 || s.readable&(1<<i) == 0 {
		n.writes.cutOld()
	}
}

func nameAt(s *state) change {
	if s.primaryAt < 0 {
		return change{reason: s.reason}
	}
	n := s.nodes[s.primaryAt]
	return change{name: n.name, address: n.address}
}

// report calls OnChange.
func (r *Router) report(ctx context.Context) {
	var last change
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.changes:
		}
		if now := nameAt(r.state.Load()); now.name != last.name || now.address != last.address {
			last = now
			r.opts.OnChange(now.name, now.address, now.reason)
		}
	}
}

// expire takes the primary away when the view has run out.
func (r *Router) expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	old, now := r.state.Load(), Now()
	if r.closed.Load() || old.primaryAt < 0 {
		return
	}
	if now < old.until {
		r.expiry.Reset(old.until - now)
		return
	}
	next := *old
	next.primaryAt, next.reason = -1, expiredReason
	r.stats.expired.Add(1)
	r.swap(old, &next, now)
}
