package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
)

// pairLayouts name the installed clusters with two complete servers: alone, with a witness, and with a delayed replica.
var pairLayouts = []string{"pair", "witness", "delayed"}

// expandPair is Expand for one of pairLayouts.
func expandPair(seed uint64, layout string) Script {
	r := generator(seed, "pair "+layout)
	o := expand(seed).withDurability(seed).afterPrepare()
	o.Chain, o.Rebuild, o.Dumps = false, r.IntN(3) > 0, r.IntN(2) == 0
	o.Backups, o.ClosesLogs, o.Spares = r.IntN(3) == 0, r.IntN(8) == 0, r.IntN(4) == 0
	if r.IntN(3) == 0 {
		o = o.onMySQL()
	}
	o = o.asPair(layout).withPools(seed)
	if o.Layout.Delay > 0 && r.IntN(2) == 0 {
		o.Layout.Delay = 15 * time.Second
	}
	return Script{Seed: seed, Options: o, Faults: append(drawAll(seed, o), pairWork(seed, o)...)}
}

// asPair makes prepared servers one of pairLayouts, with the keys that init writes.
func (o Options) asPair(layout string) Options {
	o.Servers, o.Everywhere = 3, false
	o = o.installed()
	switch layout {
	case "pair":
		o.Servers, o.Mode = 2, election.MajorityOfRunning
	case "witness":
		o.Layout.Witnesses, o.Layout.Asynchronous = []int{2}, []int{2}
	case "delayed":
		o.Layout.Delay, o.Layout.Asynchronous = time.Hour, []int{2}
	default:
		panic(fmt.Sprintf("there is no layout %q, only %v", layout, pairLayouts))
	}
	return o
}

// installedPair reports whether the cluster is one of pairLayouts. Its complete servers are the first two.
func (o Options) installedPair() bool {
	return o.isInstalled() && (o.Servers == 2 || o.Servers == 3 && (o.Layout.Witnesses != nil || o.Layout.Delay > 0))
}

func (s *server) witness() bool { return slices.Contains(s.c.opt.Layout.Witnesses, s.index) }

// partner is the other complete server of a pair.
func (c *cluster) partner(s *server) *server { return c.servers[1-min(s.index, 1)] }

// pairFaults have no weight, because pairWork draws them.
var pairFaults = []fault{
	{kind: "the replica of a pair is stopped in maintenance", do: func(c *cluster, f Fault) {
		r, lead := c.partner(c.primary()), time.Duration(f.A%4000)*time.Millisecond
		c.maintain(r, lead+f.For+time.Duration(f.B%10000)*time.Millisecond)
		c.w.after(lead, func() { c.shutDown(r, f.For) })
	}},
	{kind: "the stop hook runs on a server of a pair", do: func(c *cluster, f Fault) {
		s := c.servers[f.A%2]
		c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover, From: s.name})
		c.w.after(time.Duration(f.B%3000)*time.Millisecond, func() {
			if c.shutDown(s, f.For); f.A/2%2 == 0 { // the whole host reboots
				c.restart(s.index, f.For, c.halt)
			}
		})
	}},
	{kind: "the replica of a pair fails", do: func(c *cluster, f Fault) { c.crash(c.partner(c.primary()), f.A%2 == 0, f.For) }},
	{kind: "a pair switches over", do: func(c *cluster, _ Fault) {
		c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover})
	}},
	// "At most one side of a partition confirms."
	{kind: "aimed: a pair is split, with a monitor on each side", do: func(c *cluster, f Fault) {
		c.burst(f.A)
		c.w.after(time.Duration(f.B%20)*time.Millisecond, func() { c.splitPair(f.A, 10*time.Second+f.For) })
	}},
	// "A server that lacks what the other has confirmed alone is not promoted."
	{kind: "aimed: the server that confirms alone fails, and the other returns", do: func(c *cluster, f Fault) {
		away := 15*time.Second + f.For
		c.leaveAlone(f, away)
		c.w.after(away-time.Duration(f.B%4000)*time.Millisecond+2*time.Second, func() {
			c.burst(f.A)
			c.w.after(30*time.Millisecond, func() { c.strikePair(f) })
		})
	}},
	// "The row is read back before semi-sync goes off, and ends only when the other server has caught up."
	{kind: "aimed: a write of the row alone meets a fault", do: func(c *cluster, f Fault) {
		c.leaveAlone(f, 10*time.Second+f.For/2)
		left := 1 + f.B/8%6
		c.onAloneWrite = func() {
			if left--; left == 0 && c.w.now < c.opt.Length {
				c.burst(f.A)
				c.w.after(time.Duration(f.A%8)*time.Millisecond, func() { c.strikePair(f) })
			}
		}
	}},
}

// pairWork draws those faults. It leaves a minute at the end, in which their later parts strike.
func pairWork(seed uint64, o Options) (out []Fault) {
	r := generator(seed, "pair faults")
	for at := 20*time.Second + length(r); at < o.Length-time.Minute; at += 5*time.Second + length(r) + length(r) {
		kind := pairFaults[r.IntN(len(pairFaults))].kind
		out = append(out, Fault{At: at, Kind: kind, A: r.IntN(1 << 20), B: r.IntN(1 << 20), For: length(r)})
	}
	return out
}

// maintain has an operator put a server into maintenance for a time.
func (c *cluster) maintain(s *server, d time.Duration) {
	c.meddled = true
	c.command(c.leader(), monitor.Command{Action: monitor.ActMaintenance, Server: s.name, Value: "on"})
	c.w.after(d, func() { c.command(c.leader(), monitor.Command{Action: monitor.ActMaintenance, Server: s.name}) })
}

// leaveAlone takes one server of a pair away for a time, in one of the ways that make the other confirm alone.
func (c *cluster) leaveAlone(f Fault, d time.Duration) {
	p := c.primary()
	switch r := c.partner(p); f.A / 8 % 4 {
	case 0:
		c.crash(p, f.A%2 == 0, d)
	case 1:
		c.net.part(p.name, r.name, c.w.now+d)
	case 2:
		c.crash(r, f.A%2 == 0, d)
	default:
		c.maintain(r, d)
		c.w.after(3*time.Second, func() { c.shutDown(r, d-3*time.Second) })
	}
}

// strikePair hits a server of a pair, the network between the two, or the primary monitor.
func (c *cluster) strikePair(f Fault) {
	d := 10*time.Second + f.For/2
	if c.w.now+d > c.opt.Length {
		d = max(c.opt.Length-c.w.now, 0)
	}
	switch l, p := c.leader(), c.primary(); f.B % 8 {
	case 0, 1:
		c.crash(p, f.B%2 == 0, d)
	case 2:
		p.freeze(c.w.now + d)
	case 3:
		c.crash(c.partner(p), f.A%2 == 0, d)
	case 4, 5:
		c.splitPair(f.A, d)
	case 6:
		c.freeze(l, d)
	default:
		if l != nil {
			c.restart(l.index, d, func(m *instance) { c.kill(m, f.A%2 == 0) })
		}
	}
}

// splitPair parts s1 from s2, and m1 from m2. The bits of n place m1, the third server and the other monitors.
func (c *cluster) splitPair(n int, d time.Duration) {
	servers, monitors := 1|n&4, n>>3&^3|(1+n&1)
	c.split(uint64(servers&(1<<len(c.servers)-1)|monitors<<len(c.servers)), d)
}
