package sim

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/election"
)

// rebuildPreventsMajority reports whether too few votes are left, because servers without data cannot start.
func (c *cluster) rebuildPreventsMajority() bool {
	voters := c.countServers(c.hasVote)
	left := c.countServers(func(s *server) bool { return c.hasVote(s) && !s.gutted })
	return c.opt.Mode == election.MajorityOfAll && left <= voters/2
}

// rebuildPreventsPrimary reports whether an unfinished rebuild is the reason why the last primary takes no writes.
func (k *checker) rebuildPreventsPrimary() bool {
	c, last := k.c, k.published
	switch {
	case last == nil:
		return false
	case c.halfRebuilt(last):
		return true
	case !last.readOnly:
		return false
	}
	// No monitor makes a server writable that may have been replaced, or that lacks transactions.
	silent := c.countServers(func(s *server) bool { return s.gutted })
	replicas := c.countServers(func(s *server) bool { return s != last && s.follows(last) })
	unrecognized := silent > 0 && replicas < len(c.servers)/2
	mayHaveRival := silent > 1 // enough for a successor and its acknowledger
	lacksTransactions := slices.ContainsFunc(c.servers, func(s *server) bool { return c.halfRebuilt(s) && last.lacks(s) })
	return unrecognized || mayHaveRival || lacksTransactions
}

// halfRebuilt reports whether a rebuild of a server was begun and not ended: it is left out,
// though its data may be as it was.
func (c *cluster) halfRebuilt(s *server) bool {
	return s.gutted || slices.ContainsFunc(c.servers, func(o *server) bool {
		row, ok := o.state["rebuild "+s.name]
		return ok && !strings.Contains(row.value, `"phase":""`)
	})
}

func (c *cluster) countServers(counts func(*server) bool) (n int) {
	for _, s := range c.servers {
		if counts(s) {
			n++
		}
	}
	return n
}
