package sim

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/election"
)

// converged is called some time after everything has healed: L1.
func (k *checker) converged() {
	c := k.c
	for _, s := range c.servers {
		if s.blocker != nil {
			c.w.fail("N1", "%s keeps everybody from committing on %s", s.blocker.owner, s.name)
			return
		}
	}
	// A server that its my.cnf opens can use the numbers of what it lost again.
	reuses := c.opt.Lossy || (c.opt.Cuts && !c.opt.ReadOnly)
	var leaders []string
	offered := map[string]bool{}
	var primary *server
	for _, m := range c.monitors {
		if m.gone {
			continue
		}
		if role, _ := m.Role(); role == election.Primary {
			leaders = append(leaders, m.name)
		}
		p, _, ok := m.Primary()
		gutted := slices.ContainsFunc(c.servers, func(s *server) bool { return s.gutted || c.halfRebuilt(s) })
		if !ok && (c.diverged() || c.ring() || c.overwritten() || c.several() || c.alike() || reuses || gutted) {
			return // a person has to choose
		}
		if !ok {
			c.w.fail("L1", "%s offers no primary: %s", m.name, m.View().Reason)
			return
		}
		offered[p.Name] = true
		primary = c.byName(p.Name)
	}
	if len(leaders) != 1 || len(offered) != 1 {
		c.w.fail("L1", "%v are primary monitor, %v are offered", leaders, offered)
		return
	}
	broken := func(s *server) bool { // it has what its source has lost
		return len(s.links) > 0 && ((reuses && !s.links[0].sql) || ((reuses || c.opt.Cuts) && s.links[0].errno == 1236))
	}
	for _, s := range c.servers {
		if s == primary {
			continue
		}
		if s.follows(primary) && s.readOnly {
			continue
		}
		if reuses && len(s.waiting) > 0 {
			continue // it cannot be set read-only; a person has to stop it
		}
		if reuses && s.slave.Seq == 0 && s.highest[s.id-1].Seq < max(primary.highest[s.id-1].Seq/2, 1) {
			continue // it has lost all, or so much that it seems to be new
		}
		if broken(s) || (reuses && len(s.links) > 0 && s.links[0].from != nil && broken(s.links[0].from)) {
			continue
		}
		if s.halted() || (len(s.links) == 1 && s.links[0].from != nil && s.links[0].from.halted()) {
			continue
		}
		errant := false
		for _, g := range s.log {
			errant = errant || !primary.has(g)
		}
		switch {
		case errant:
			if !s.readOnly && len(s.waiting) == 0 {
				c.w.fail("L1", "%s has transactions of its own and is writable", s.name)
			}
		case len(s.waiting) > 0 && !s.readOnly:
			// It cannot be set read-only, and what waits behind that may be on no other
			// server: a person has to kill it.
		default:
			c.w.fail("L1", "%s is not a read-only replica of %s: %s", s.name, primary.name, s)
		}
	}
}

// halfRebuilt reports whether a rebuild of a server was begun and not ended: it is left out,
// though its data may be as it was.
func (c *cluster) halfRebuilt(s *server) bool {
	return slices.ContainsFunc(c.servers, func(o *server) bool {
		row, ok := o.state["rebuild "+s.name]
		return ok && !strings.Contains(row.value, `"phase":""`)
	})
}

// follows reports whether a server replicates from another, directly or through a
// relay, and applies what it gets.
func (s *server) follows(primary *server) bool {
	for range s.c.servers {
		if s == primary {
			return true
		}
		if len(s.links) != 1 || !s.links[0].connected || !s.links[0].sql {
			return false
		}
		s = s.links[0].from
	}
	return false
}

// several reports whether more than one server is writable and replicates from
// nobody.
func (c *cluster) several() bool {
	n := 0
	for _, s := range c.servers {
		if !s.readOnly && len(s.links) == 0 {
			n++
		}
	}
	return n > 1
}

// alike reports whether no server takes writes and none replicates, though they
// differ: the one that was promoted has lost in a crash what told it from the former
// primary, which has transactions of its own that nobody else has.
func (c *cluster) alike() bool {
	differ := false
	for _, s := range c.servers {
		if !s.readOnly || len(s.links) > 0 {
			return false
		}
		differ = differ || !slices.Equal(s.log, c.servers[0].log)
	}
	return c.opt.Cuts && differ
}

// ring reports whether two writable servers replicate from one another.
func (c *cluster) ring() bool {
	for _, s := range c.servers {
		for _, l := range s.links {
			if !s.readOnly && l.from != nil && !l.from.readOnly && len(l.from.links) > 0 && l.from.links[0].from == s {
				return true
			}
		}
	}
	return false
}

// overwritten reports whether a replica has more than the read-only server that it replicates
// from: a person has opened it while that was away, and clients have written there.
func (c *cluster) overwritten() bool {
	return slices.ContainsFunc(c.servers, func(s *server) bool {
		return (!s.readOnly || s.strayed) && len(s.links) > 0 && s.links[0].from != nil && s.links[0].from.readOnly && len(s.log) > len(s.links[0].from.log)
	})
}

// diverged reports whether two servers each have something that the other lacks.
func (c *cluster) diverged() bool {
	lacks := func(a, b *server) bool {
		for _, g := range b.log {
			if !a.has(g) {
				return true
			}
		}
		return false
	}
	for _, a := range c.servers {
		for _, b := range c.servers {
			if lacks(a, b) && lacks(b, a) {
				return true
			}
		}
	}
	return false
}

// left is called after all monitors have stopped cleanly: N1.
func (k *checker) left() {
	for _, s := range k.c.servers {
		for _, ses := range s.sorted() {
			if strings.HasPrefix(ses.owner, "m") {
				k.c.w.fail("N1", "%s has left the connection %d on %s", ses.owner, ses.id, s.name)
			}
		}
		if s.killConn != 5 && !s.cutShort {
			k.c.w.fail("N1", "rpl_semi_sync_slave_kill_conn_timeout of %s was left at %d", s.name, s.killConn)
		}
	}
}
