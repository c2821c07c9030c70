package sim

import (
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
)

// firewallRule keeps one server from making new connections to another. Open connections and the other direction still work.
type firewallRule struct {
	until time.Duration
	// drops is set if the replica gets no error.
	drops bool
}

func (n *network) block(replica, source *server, rule firewallRule) {
	n.firewall[[2]string{replica.name, source.name}] = rule
}

// meetsFirewall reports whether a rule defeats the IO thread's attempt to connect.
func (l *source) meetsFirewall() bool {
	if l.from == nil || l.ending {
		return false
	}
	rule := l.s.c.net.firewall[[2]string{l.s.name, l.from.name}]
	blocked := rule.until > l.s.c.w.now
	if blocked && !rule.drops {
		l.errno, l.errtext = 2003, "cannot connect to "+l.host
	}
	return blocked
}

const firewallFault = "aimed: a replica cannot connect to the successor"

// firewalls draws that fault in one of eight runs. It has its own generator, so the other faults of a seed do not depend on it.
func firewalls(seed uint64, o Options) (out []Fault) {
	r := generator(seed, "firewalls")
	if o.Calm || r.IntN(8) != 0 {
		return nil
	}
	for at := 25*time.Second + length(r); at < o.Length; at += 20*time.Second + length(r) {
		out = append(out, Fault{At: at, Kind: firewallFault, A: r.IntN(1 << 20), B: r.IntN(1 << 20), For: length(r)})
	}
	return out
}

var firewallFaults = []fault{
	// "A switchover that no replica can follow is undone."
	{kind: firewallFault, do: func(c *cluster, f Fault) {
		successor := c.replica(f.A)
		c.net.block(c.replica(f.A+1), successor, firewallRule{until: c.w.now + f.For, drops: f.B%2 == 0})
		switch f.B % 3 {
		case 0:
			c.crash(c.primary(), false, f.For)
		case 1:
			c.w.after(time.Duration(f.A%2500)*time.Millisecond, func() {
				if l := c.leader(); l != nil {
					c.restart(l.index, f.For, func(m *instance) { c.kill(m, false) })
				}
			})
			fallthrough
		default:
			c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover, Server: successor.name})
		}
	}},
}
