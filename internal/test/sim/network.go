package sim

import (
	"math/rand/v2"
	"time"
)

// network says which hosts reach which, and how soon.
type network struct {
	c *cluster
	// drop is until when what a host sends to another is lost.
	drop map[[2]string]time.Duration
	// refuse is until when somebody answers in the place of a host with resets.
	refuse map[[2]string]time.Duration
	// forgedAt is when that last happened, by host.
	forgedAt map[string]time.Duration
	// reject is until when new connections are refused by a firewall, which is silent
	// on those that exist: they are to be cut too.
	reject map[[2]string]time.Duration
	// firewall has the rules against new replication connections, by replica and source.
	firewall map[[2]string]firewallRule
	// slow is until when answers to and from a host take long, and how long.
	slow map[string]slowness
	rng  *rand.Rand
	// oneWay, unless zero, is how long every message takes.
	oneWay time.Duration
}

type slowness struct {
	until time.Duration
	by    time.Duration
}

func newNetwork(c *cluster, rng *rand.Rand) *network {
	return &network{c: c, drop: map[[2]string]time.Duration{}, refuse: map[[2]string]time.Duration{},
		forgedAt: map[string]time.Duration{}, reject: map[[2]string]time.Duration{}, slow: map[string]slowness{}, rng: rng,
		firewall: map[[2]string]firewallRule{}}
}

// open reports whether what a sends arrives at b.
func (n *network) open(a, b *node) bool {
	k := [2]string{a.name, b.name}
	return !a.off && !b.off && n.drop[k] <= n.c.w.now && n.refuse[k] <= n.c.w.now
}

// refused reports whether somebody in between answers to a with resets for b.
func (n *network) refused(a, b *node) bool {
	forged := n.refuse[[2]string{a.name, b.name}] > n.c.w.now
	if forged {
		n.forgedAt[b.name] = n.c.w.now
	}
	return forged
}

// rejected reports whether a firewall refuses new connections from a to b.
func (n *network) rejected(a, b *node) bool { return n.reject[[2]string{a.name, b.name}] > n.c.w.now }

// delay is how long a message takes to or from a host.
func (n *network) delay(host string) time.Duration {
	if n.oneWay > 0 {
		return n.oneWay
	}
	d := 200*time.Microsecond + time.Duration(n.rng.Int64N(int64(2*time.Millisecond)))
	if s := n.slow[host]; s.until > n.c.w.now {
		d += time.Duration(n.rng.Int64N(int64(s.by) + 1))
	}
	return d
}

// replicaHandshake is how many round trips a real replica needs from START SLAVE to its first acknowledgement.
const replicaHandshake = 18

// replicaLogin is how many of them pass until it knows the server_id of its source: the connection, the login and three queries.
const replicaLogin = 6

// handshake is how long a replica takes until its source gets the request for the binary log.
func (n *network) handshake(host string) time.Duration {
	if n.oneWay > 0 {
		return (replicaHandshake - 1) * 2 * n.oneWay
	}
	return n.delay(host)
}

// meanDelay is how long a message between two hosts takes on average.
func (n *network) meanDelay(a, b string) time.Duration {
	d := time.Millisecond
	for _, host := range []string{a, b} {
		if s := n.slow[host]; s.until > n.c.w.now {
			d += s.by / 4
		}
	}
	return d
}

func (n *network) cut(a, b string, until time.Duration) {
	n.drop[[2]string{a, b}] = max(n.drop[[2]string{a, b}], until)
}

// part cuts two hosts off from each other.
func (n *network) part(a, b string, until time.Duration) {
	n.cut(a, b, until)
	n.cut(b, a, until)
}

func (n *network) heal() {
	clear(n.drop)
	clear(n.refuse)
	clear(n.reject)
	clear(n.firewall)
	clear(n.slow)
}
