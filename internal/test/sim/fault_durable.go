package sim

import (
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
)

const acknowledgeFault = "person acknowledges a failover"

// durabilityFaults attack the promise that a confirmed write survives while any disk has it.
var durabilityFaults = []fault{
	{kind: "everything loses power", weight: 8, do: func(c *cluster, f Fault) {
		r := generator(uint64(f.A)<<20|uint64(f.B), "power")
		lead := time.Duration(r.Int64N(int64(4 * time.Second)))
		for _, s := range c.servers {
			if r.IntN(2) == 0 {
				c.slowApply[s.name] = c.w.now + lead
			}
		}
		c.w.after(lead, func() { c.burst(f.A) })
		c.w.after(lead+time.Duration(r.IntN(100))*time.Millisecond, func() {
			for _, s := range c.servers {
				c.crash(s, true, time.Duration(r.Int64N(int64(1+2*f.For))))
			}
			for i := range c.monitors {
				if f.B%4 > 0 { // else the monitors have power of their own
					c.restart(i, time.Duration(r.Int64N(int64(1+f.For))), func(m *instance) { c.kill(m, true) })
				}
			}
		})
	}},
	{kind: "all monitors restart", weight: 2, do: func(c *cluster, f Fault) { c.restartMonitors(f.For / 4) }},
	// "A replica that has restarted still has what it acknowledged."
	{kind: "aimed: the primary and the only acknowledger crash", weight: 4, split: true, do: func(c *cluster, f Fault) {
		c.withOneAcknowledger(f, func(p, only *server) {
			c.crash(p, f.B%2 == 0, f.For+20*time.Second)
			c.crash(only, f.B%2 == 0, f.For/2)
		})
	}},
	// "A GTID names one transaction."
	{kind: "aimed: the primary restarts while the only acknowledger is away", weight: 4, split: true, do: func(c *cluster, f Fault) {
		c.withOneAcknowledger(f, func(p, only *server) {
			only.freeze(c.w.now + f.For + 20*time.Second)
			c.crash(p, false, time.Duration(f.A%500)*time.Millisecond)
		})
	}},
	// "A commit that waits is not confirmed."
	{kind: "clients kill commits that wait", weight: 3, do: func(c *cluster, f Fault) { c.killWaits(f) }},
	{kind: "aimed: clients kill commits on a primary that is cut off", weight: 4, split: true, do: func(c *cluster, f Fault) {
		p, t := c.primary(), c.opt.timing()
		f.For += t.StaleAfter() + t.FailoverAfter()
		c.split(1<<p.index|1<<(len(c.servers)+f.A%len(c.monitors)), f.For)
		c.burst(f.A)
		if f.B%2 == 0 {
			f.For = 2 * time.Second // later commits stay stuck
		}
		c.killWaits(f)
	}},
	{kind: acknowledgeFault, do: func(c *cluster, _ Fault) { c.command(c.leader(), monitor.Command{Action: monitor.ActAcknowledge}) }},
	{kind: "person asks for a relocation", weight: 4, do: func(c *cluster, f Fault) {
		c.command(c.leader(), monitor.Command{Action: monitor.ActRelocate,
			Server: c.servers[f.A%len(c.servers)].name, Below: c.servers[f.B%len(c.servers)].name})
	}},
	{kind: "person asks to reset replication", weight: 12, reset: true, do: func(c *cluster, f Fault) {
		cmd := monitor.Command{Action: monitor.ActResetReplication}
		if f.B%2 == 0 {
			cmd.Server = c.servers[f.A%len(c.servers)].name
		}
		c.command(c.leader(), cmd)
	}},
}

// burst has the client beside a monitor write ten times in 20 ms.
func (c *cluster) burst(client int) {
	for d := time.Duration(0); d < 20*time.Millisecond; d += 2 * time.Millisecond {
		c.w.after(d, func() { c.write(client % len(c.monitors)) })
	}
}

func (c *cluster) restartMonitors(after time.Duration) {
	for i := range c.monitors {
		c.restart(i, after, func(m *instance) { c.kill(m, false) })
	}
}

// withOneAcknowledger lets a single replica receive a few writes, and strikes before a monitor need have seen them.
// Half of the time the monitors restart too.
func (c *cluster) withOneAcknowledger(f Fault, strike func(primary, only *server)) {
	p := c.primary()
	only := c.servers[(p.index+1+f.A%(len(c.servers)-1))%len(c.servers)]
	for _, s := range c.servers {
		if s != p && s != only {
			c.net.cut(p.name, s.name, c.w.now+time.Second)
		}
	}
	if f.B/2%2 == 0 {
		c.slowApply[only.name] = c.w.now + time.Second
	}
	c.burst(f.A)
	c.w.after(time.Duration(10+f.B%100)*time.Millisecond, func() {
		if strike(p, only); f.B/4%2 == 0 {
			c.restartMonitors(0)
		}
	})
}

// killWaits has clients send KILL to the first waiting commit of each server, once a second.
func (c *cluster) killWaits(f Fault) {
	for d := time.Second; d <= f.For; d += time.Second {
		c.w.after(d, func() {
			for _, s := range c.servers {
				if s.running() {
					s.killWait(1 + f.B%4)
				}
			}
		})
	}
}
