package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/monitor"
)

const detachFault = "person detaches a replica and writes to it"

// detachFaults have no weight, because trials draws them.
var detachFaults = []fault{{kind: detachFault, do: func(c *cluster, f Fault) {
	s, p := c.servers[f.A%len(c.servers)], c.primary()
	caughtUp := s != p && s.follows(p) && !s.lacks(p) // otherwise the operator would discard acknowledged writes
	relays := slices.ContainsFunc(c.servers, func(r *server) bool { return len(r.links) > 0 && r.links[0].from == s })
	if s.running() && p.running() && p.writes() && caughtUp && !relays && !s.jams() && s.backup == nil {
		s.detachForTrial()
	}
}}}

// trials draws one detached replica for one in eight installed clusters.
func trials(seed uint64, o Options) []Fault {
	r := generator(seed, "trials")
	if !o.isInstalled() || o.Servers < 3 || r.IntN(8) > 0 {
		return nil
	}
	return []Fault{{At: 20*time.Second + time.Duration(r.Int64N(int64(o.Length/2))), Kind: detachFault, A: r.IntN(1 << 20)}}
}

// detachForTrial has an operator remove the channel, make the server writable, and change a row that no application wants changed.
func (s *server) detachForTrial() {
	channel := "'" + s.links[0].name + "'"
	sql := "STOP SLAVE " + channel + ";RESET SLAVE " + channel + " ALL"
	if s.c.opt.MySQL {
		sql = "STOP REPLICA FOR CHANNEL " + channel + ";RESET REPLICA ALL FOR CHANNEL " + channel
	}
	s.run(&session{owner: "person", user: "root", alive: true}, sql, func(a answer) {
		if a.err != nil || len(s.links) > 0 {
			return
		}
		if s.binlogClosed() {
			s.untried = true
			return
		}
		s.readOnly, s.opened, s.strayed = false, true, true
		w := &write{c: s.c, gtid: s.nextGTID(), on: s, boots: s.boots, at: s.c.w.now, checksum: s.c.checksums.Uint64()}
		s.append(w)
		s.c.check.trial = w
		s.logf("a person has detached it, and writes %s", w.gtid)
	})
}

// rejoinUntried has the operator ask for the rejoin of a detached replica that was not written to, which no monitor does unasked.
func (c *cluster) rejoinUntried() {
	i := slices.IndexFunc(c.servers, func(s *server) bool { return s.untried })
	if c.w.ended || i < 0 {
		return
	}
	c.command(c.leader(), monitor.Command{Action: monitor.ActRejoin, Server: c.servers[i].name})
	c.w.after(7*time.Second, c.rejoinUntried)
}

// keepsTrialOut checks D5 for a server that becomes the primary.
func (k *checker) keepsTrialOut(p publication) {
	if k.trial == nil || !p.server.keeps(k.trial) || p.before != nil && p.before.keeps(k.trial) {
		return
	}
	recorded := 0
	for _, s := range k.c.servers {
		if strings.Contains(s.state[statetable.DetachedName].value, `"`+k.trial.on.name+`"`) {
			recorded++
		}
	}
	if 2*recorded > len(k.c.servers) {
		k.c.w.fail("D5", "%s makes %s the primary, which has what an operator wrote on a detached replica", p.by.name, p.server.name)
	}
}
