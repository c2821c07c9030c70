package sim

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
)

func (c *cluster) crash(s *server, power bool, d time.Duration) {
	if !s.up {
		return
	}
	s.off = power
	s.crash("crash")
	boots := s.boots
	c.w.after(d, func() {
		if s.boots == boots {
			s.boot()
		}
	})
}

// turnOff takes the power from a server's host, whether its process runs or not.
func (c *cluster) turnOff(s *server, d time.Duration) {
	c.crash(s, true, d)
	s.off = true
	s.boots++ // nothing else starts it
	boots := s.boots
	c.w.after(d, func() {
		if s.boots == boots {
			s.boot()
		}
	})
}

// restart ends a monitor and starts it again later.
func (c *cluster) restart(i int, d time.Duration, end func(*instance)) {
	m := c.monitors[i]
	if m == nil || m.gone || m.stopping {
		return
	}
	end(m)
	c.w.after(d+c.opt.Timeout+time.Second, func() {
		if c.monitors[i] == m && m.gone && !c.w.ended {
			c.start(i)
		}
	})
}

// startOnceStopped replaces monitor m when it has ended. A frozen one takes long to stop.
func (c *cluster) startOnceStopped(i int, m *instance) {
	switch {
	case c.monitors[i] != m || c.w.ended:
	case m.gone:
		c.start(i)
	default:
		c.w.after(time.Second, func() { c.startOnceStopped(i, m) })
	}
}

func (c *cluster) freeze(m *instance, d time.Duration) {
	if m == nil || m.gone {
		return
	}
	m.frozen = max(m.frozen, c.w.now+d)
	c.w.logf("%s stands still until %v", m.name, m.frozen)
}

// endSessions ends those of a monitor on all servers but one, or on some.
func (c *cluster) endSessions(m *instance, except *server, only ...*server) {
	if m == nil || m.gone {
		return
	}
	if len(only) == 0 {
		only = c.servers
	}
	for _, s := range only {
		if s == except || !s.running() {
			continue
		}
		for _, ses := range s.sorted() {
			if ses.owner == m.name {
				s.end(ses, "killed")
			}
		}
	}
}

// split cuts the network in two; the bits of mask say who is on which side.
func (c *cluster) split(mask uint64, d time.Duration) {
	var nodes []string
	for _, s := range c.servers {
		nodes = append(nodes, s.name)
	}
	for _, m := range c.monitors {
		if m != nil {
			nodes = append(nodes, m.name)
		}
	}
	for i, a := range nodes {
		for j, b := range nodes {
			if mask>>i&1 != mask>>j&1 {
				c.net.cut(a, b, c.w.now+d)
			}
		}
	}
}

// tidy has a person take back all settings, and acknowledge failovers, again and again:
// what only one monitor knows may matter when that leads.
func (c *cluster) tidy(n int) {
	if c.w.ended {
		return
	}
	cmds := []monitor.Command{{Action: monitor.ActAcknowledge}, {Action: monitor.ActResume}}
	for _, s := range c.servers {
		for _, a := range []monitor.Action{monitor.ActMaintenance, monitor.ActPromotion, monitor.ActDrain} {
			cmds = append(cmds, monitor.Command{Action: a, Server: s.name})
		}
	}
	if !c.meddled {
		cmds = cmds[:1]
	}
	c.command(c.leader(), cmds[n%len(cmds)])
	c.w.after(1100*time.Millisecond, func() { c.tidy(n + 1) }) // not at the same instants as others ask
}

// replicate starts the threads that a person had stopped.
func (c *cluster) replicate(s *server) {
	if !s.running() {
		return
	}
	for _, l := range s.links {
		if l.byPerson || len(l.orders) > 0 {
			s.byHand(true, l, "")
		}
	}
}

// byHand has a person start or stop replication threads, once what the person said before is
// done. The end of the server's process ends that too.
func (s *server) byHand(start bool, l *source, which string) {
	l.orders = append(l.orders, order{start, which})
	if len(l.orders) == 1 {
		s.obey(l)
	}
}

// order is a START or STOP SLAVE of a person.
type order struct {
	start bool
	which string
}

// obey carries out the first order, and then those that follow.
func (s *server) obey(l *source) {
	if len(l.orders) == 0 || !slices.Contains(s.links, l) {
		return
	}
	o, boots := l.orders[0], s.boots
	if l.byPerson = true; o.start {
		l.resumed, l.kept = s.c.w.now, nil
	} else if o.which != "IO_THREAD" {
		l.keepStopped()
	}
	var out answer
	took, finish := s.threads(o.start, l.name, o.which, &out)
	end := func() {
		if finish != nil {
			finish()
		}
		if !out.again {
			l.orders = l.orders[1:]
		}
		s.obey(l)
	}
	if took == 0 {
		end()
		return
	}
	s.c.w.after(took, func() {
		s.awake(func() {
			if s.up && s.boots == boots {
				end()
			}
		})
	})
}
