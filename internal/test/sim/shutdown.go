package sim

import "time"

const (
	shutdownFault        = "a server is shut down"
	hangingShutdownFault = "aimed: the primary is shut down while its commits wait"
	// shutdownGrace is how long a server that shuts down goes on sending its binary log.
	shutdownGrace = 200 * time.Millisecond
)

// shutdownFaults have no weight, because shutdowns draws them.
var shutdownFaults = []fault{
	{kind: shutdownFault, do: func(c *cluster, f Fault) {
		if f.A%2 == 0 {
			c.shutDown(c.primary(), f.For)
		} else {
			c.shutDown(c.servers[f.B%len(c.servers)], f.For)
		}
	}},
	{kind: hangingShutdownFault, do: func(c *cluster, f Fault) {
		p, hang := c.primary(), time.Duration(f.A%5000)*time.Millisecond
		for _, s := range c.servers {
			if s != p {
				c.net.part(p.name, s.name, hang+time.Second)
			}
		}
		c.w.after(hang, func() { c.shutDown(p, f.For) })
	}},
}

// shutdowns adds one to a fifth of the runs, and leaves the other draws as they are.
func shutdowns(seed uint64, o Options) []Fault {
	const earliest, margin = 20 * time.Second, 10 * time.Second
	r := generator(seed, "shutdowns")
	if r.IntN(5) > 0 || o.Length <= earliest+margin {
		return nil
	}
	at := earliest + time.Duration(r.Int64N(int64(o.Length-earliest-margin)))
	f := Fault{At: at, Kind: shutdownFault, A: r.IntN(1 << 20), B: r.IntN(1 << 20), For: length(r)}
	if !o.Calm && r.IntN(3) == 0 {
		f.Kind = hangingShutdownFault
	}
	return []Fault{f}
}

// shutDown stops a server cleanly, and starts it again after a time. One that is frozen or hangs does not react.
func (c *cluster) shutDown(s *server, down time.Duration) {
	run := s.boots
	if !s.running() || s.jams() || s.stopping {
		return
	}
	s.stopping = true
	c.w.after(shutdownGrace, func() {
		if s.stopping = false; s.boots != run || !s.running() || s.jams() {
			return
		}
		s.shutDown()
		c.w.after(down, func() {
			if s.boots == run {
				s.boot()
			}
		})
	})
}

// shutDown commits what still waits. MySQL reports success to those clients, and error 1053 to the others.
// MariaDB closes their connections.
func (s *server) shutDown() {
	waiting := s.waiting
	s.waiting, s.cleanRuns = nil, append(s.cleanRuns, s.boots)
	if s.c.opt.MySQL {
		for _, c := range waiting {
			c.w.shutDown = true
			c.w.done(nil)
		}
		for _, ses := range s.sorted() {
			ses.toldOfShutdown = ses.of != nil && s.c.net.open(&s.node, &ses.of.node)
		}
	}
	s.exit("shutdown", func() { s.settle(true) })
}
