package sim

import (
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
)

// The faults that make a monitor's statements late. They have no weight, because lateStatements draws them.
const (
	slowSideFault   = "side connections are slow"
	lateRejoinFault = "aimed: a rejoin is late, and its source hangs"
)

var lateFaults = []fault{
	{kind: slowSideFault, do: func(c *cluster, f Fault) { c.delaySide(c.servers[f.A%len(c.servers)], f, f.For) }},
	// "A stale statement never runs."
	{kind: lateRejoinFault, do: func(c *cluster, f Fault) {
		r := c.replica(f.A)
		if !r.running() || len(r.links) == 0 {
			return
		}
		r.byHand(false, r.links[0], "IO_THREAD")
		c.w.after(2*c.opt.Interval, func() {
			c.delaySide(r, f, 300*time.Millisecond)
			c.command(c.leader(), monitor.Command{Action: monitor.ActRejoin, Server: r.name})
			c.w.after(300*time.Millisecond, func() { c.hangOutOfReach(f) })
		})
		c.w.after(time.Minute, func() { c.replicate(r) })
	}},
}

// delaySide delays the logins, the batches or both that the primary monitor begins on a server within a time.
func (c *cluster) delaySide(s *server, f Fault, within time.Duration) {
	m := c.leader()
	if m == nil {
		return
	}
	slow := slowness{c.w.now + within, time.Duration(500+f.B/3%9000) * time.Millisecond}
	switch side := &m.conns[s.index].side; f.B % 3 {
	case 0:
		side.login = slow
	case 1:
		side.batch = slow
	default: // the sender has stopped waiting when the connection becomes known
		side.login, side.batch = slowness{slow.until, 300 * time.Millisecond}, slowness{slow.until + time.Second, slow.by}
	}
}

// hangOutOfReach freezes the primary amid writes until it is replaced. No monitor reaches it then, so its commits keep waiting.
func (c *cluster) hangOutOfReach(f Fault) {
	p, until := c.primary(), c.w.now+20*time.Second
	c.hangUntilReplaced(f)
	for _, m := range c.monitors {
		if m != nil {
			c.net.part(m.name, p.name, until)
		}
	}
}

// lateStatements draws such faults for one in four clusters. A quarter of those also get the aimed one.
func lateStatements(seed uint64, o Options) (out []Fault) {
	r := generator(seed, "late statements")
	if r.IntN(4) > 0 {
		return nil
	}
	for range 4 {
		at := 20*time.Second + time.Duration(r.Int64N(int64(o.Length/2)))
		f := Fault{At: at, Kind: slowSideFault, A: r.IntN(1 << 20), B: r.IntN(1 << 20)}
		if f.For = length(r); !o.Calm && len(out) == 0 && f.A/64%4 == 0 {
			f.Kind = lateRejoinFault
		}
		out = append(out, f)
	}
	return out
}
