package sim

import (
	"encoding/json"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
)

// lossByForce is the cause of a lost write that was confirmed alone, and that an operator has given up.
const lossByForce = "an operator's --force"

// named is the server that this server's own copy of the row "alone" names; "" for none.
func (s *server) named() string {
	var a statetable.Alone
	_ = json.Unmarshal([]byte(s.state[statetable.AloneName].value), &a) // the row may be missing
	return a.Server
}

// splits reports whether the cluster is a pair that can have a primary monitor and a published server on each side of a
// partition. Only one of those may confirm.
func (k *checker) splits() bool { return !k.exclusive() && k.c.opt.installedPair() }

// oneHistory checks P1 for a write that a pair confirms: its server has all that was confirmed before. The exception is a
// write that the successor had received, and whose acknowledgement is late.
func (k *checker) oneHistory(w *write) {
	if !k.c.opt.installedPair() || !w.safe || w.unmanaged {
		return
	}
	k.checks++
	switch last := k.lastConfirmed; {
	case last == nil || !last.protected() || w.on.keeps(last):
		k.lastConfirmed = w
	case slices.ContainsFunc(k.c.servers, func(s *server) bool { return s.keeps(last) && s.keeps(w) }):
	default:
		k.c.w.fail("P1", "%s confirms %s and lacks %s, which %s has confirmed", w.on.name, w.gtid, last.gtid, last.on.name)
	}
}

// cutOffFrom reports whether a publication happens on the side of a split pair that cannot know of a write, and cannot confirm.
// The write stays protected.
func (k *checker) cutOffFrom(p publication, w *write) bool {
	m, other := p.by, k.c.partner(p.server)
	known := m.reaches(other) && p.decided-m.conns[other.index].upSince > m.noticed()
	return k.splits() && other.stores(w) && !known && p.server.semi.primary && p.server.named() == ""
}

// unpublished is called before a server loses its primary lock. On a split pair, the other may have kept its own.
func (k *checker) unpublished(s *server) {
	if k.splits() && k.published == s && k.c.partner(s).publishes() {
		k.published = k.c.partner(s)
	}
}

// giveUp excuses the loss of what a server has confirmed alone, and its partner lacks.
func (k *checker) giveUp(s *server) {
	for _, w := range k.writes {
		if w.protected() && w.by == nil && s.stores(w) && !k.c.partner(s).stores(w) {
			w.lost, w.excuse = true, lossByForce
		}
	}
}

// holdsAll reports whether the row "alone" leaves no doubt which server of a pair has the data to keep.
func (k *checker) holdsAll(s *server) bool {
	other := k.c.partner(s)
	if !k.c.opt.installedPair() || s.named() != s.name || other.named() == other.name || other.strayed || other.opened {
		return false
	}
	// A shutdown can confirm commits, and no monitor can tell whether it has.
	return !slices.ContainsFunc(k.writes, func(w *write) bool {
		return !s.keeps(w) && (w.acked || w.on == other && other.keeps(w) && slices.Contains(other.cleanRuns, w.boots))
	})
}

// losslessAgain checks L1 for a cluster whose complete servers all follow the primary: none is left to confirm alone.
func (k *checker) losslessAgain(primary *server) {
	c := k.c
	needed := c.servers
	if c.opt.installedPair() {
		needed = c.servers[:2]
	}
	if slices.ContainsFunc(needed, func(s *server) bool { return !s.follows(primary) }) {
		return // notJoined has judged that
	}
	for _, s := range c.servers {
		if s.named() != "" {
			c.w.fail("L1", "the row alone of %s still names %s", s.name, s.named())
		}
	}
	if c.opt.installedPair() && (!primary.semi.primary || !c.acknowledges(primary)) {
		c.w.fail("L1", "the pair is not lossless again: %s; %s", primary, c.partner(primary))
	}
}
