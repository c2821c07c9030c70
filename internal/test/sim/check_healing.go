package sim

import "slices"

// unhealed checks L1 for a server that a failover has left with waiting commits or errant transactions. On an installed
// cluster, the flashback must have had a reason to refuse.
func (k *checker) unhealed(s, primary *server, e exemption) {
	if k.c.opt.isInstalled() {
		reason := s.flashbackObstacle(primary)
		if reason == "" {
			k.c.w.fail("L1", "%s was not healed, although a flashback would have been safe: %s", s.name, s)
			return
		}
		k.c.stats.Unhealed[reason] = 1
	}
	k.excuse(e)
}

// flashbackObstacle says why only an operator may undo what s has beyond the primary; "" if nothing speaks against it.
// It goes by what has happened in the run, and not by what a monitor reports.
func (s *server) flashbackObstacle(primary *server) string {
	surplus := slices.DeleteFunc(slices.Clone(s.data.rows), primary.keeps)
	hasErrantReplica := slices.ContainsFunc(s.c.servers, func(r *server) bool {
		return len(r.links) > 0 && r.links[0].from == s && primary.lacks(r)
	})
	switch {
	case slices.ContainsFunc(surplus, func(w *write) bool { return w.acked }):
		return "a client saw one of its commits succeed"
	case len(surplus) > 0 && slices.ContainsFunc(s.cleanRuns, func(run int) bool { return run >= surplus[0].boots }):
		return "it was shut down with them, which can confirm commits"
	case s.opened || slices.ContainsFunc(surplus, func(w *write) bool { return w.unmanaged }):
		return "an operator has made it writable"
	case slices.ContainsFunc(surplus, func(w *write) bool { return w.on != s }):
		return "it has replicated the transactions"
	case slices.ContainsFunc(surplus, func(w *write) bool { return w.boots != s.boots && slices.Contains(s.undoing.outlived, w.boots) }):
		return "it ran on after the failover, and a restart hides what it confirmed then"
	case slices.ContainsFunc(surplus, func(w *write) bool { return w.boots != surplus[0].boots }):
		return "it served clients again after a crash, and they could read what its recovery had committed"
	case slices.ContainsFunc(primary.data.rows[:primary.base], func(w *write) bool { return !s.keeps(w) }):
		return "the primary lacks the binary logs that it would need"
	case hasErrantReplica:
		return "an errant replica depends on it"
	}
	return s.undoing.obstacle
}
