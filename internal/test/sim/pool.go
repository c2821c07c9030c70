package sim

import "time"

const lostAcksFault = "acknowledgements are lost"

// poolFaults have no weight, because lostAcknowledgements draws them.
var poolFaults = []fault{{kind: lostAcksFault, do: func(c *cluster, f Fault) { c.loseAcks(c.primary(), f.For) }}}

// withPools gives the clients of one in three semi-sync clusters pools of one to three connections.
func (o Options) withPools(seed uint64) Options {
	if r := generator(seed, "pools"); o.SemiSync && r.IntN(3) == 0 {
		o.Pool = 1 + r.IntN(3)
	}
	return o
}

// lostAcknowledgements draws the fault for clusters with pools: at any time, and shortly before all faults end.
func lostAcknowledgements(seed uint64, o Options) []Fault {
	if o.Pool == 0 || o.Calm {
		return nil
	}
	r := generator(seed, "lost acknowledgements")
	last := length(r)
	return []Fault{
		{At: 20*time.Second + time.Duration(r.Int64N(int64(o.Length/2))), Kind: lostAcksFault, For: length(r)},
		{At: o.Length - last - time.Second, Kind: lostAcksFault, For: last},
	}
}

// loseAcks drops what the replicas send to a server for a time, after which their connections end.
func (c *cluster) loseAcks(p *server, d time.Duration) {
	for _, r := range c.servers {
		for _, l := range r.links {
			if l.from != p {
				continue
			}
			c.net.cut(r.name, p.name, c.w.now+d+time.Millisecond)
			epoch := l.epoch
			c.w.after(d, func() {
				if l.epoch == epoch && l.connected && r.running() {
					l.begin()
				}
			})
		}
	}
}

// poolIsFull reports whether all connections of the client beside monitor i wait in commits on a server. A client gives
// up the connections to a former primary.
func (c *cluster) poolIsFull(i int, s *server) bool {
	if c.opt.Pool == 0 {
		return false
	}
	busy := 0
	for _, waiting := range s.waiting {
		if w := waiting.w; w.from.index == i && !w.empty {
			busy++
		}
	}
	return busy >= c.opt.Pool
}

// commitsEnd checks L1 for the commits of the last primary: none waits for long beside a replica that would acknowledge.
func (k *checker) commitsEnd(p *server) {
	if len(p.waiting) == 0 {
		return
	}
	for _, r := range k.c.servers {
		for _, l := range r.links {
			if w := p.waiting[0].w; l.from == p && l.connected && l.semi && k.c.w.now-max(w.at, l.since) > 90*time.Second {
				k.c.w.fail("L1", "the commit %s waits on %s, although %s is connected", w.gtid, p.name, r.name)
			}
		}
	}
}
