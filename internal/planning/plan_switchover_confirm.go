package planning

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// confirm plans the switchover that completes a move by hand. Server i replicates nothing, so it must have every transaction
// of the read-only primary already. What it has written itself reaches all other servers.
func (w *switchoverPlanner) confirm(i int) (Plan, error) {
	c, k := w.c, w.k
	if to := &c.Servers[i]; !to.Up() {
		k.refuse("target_down", "", "%s cannot be promoted: %s", to.Name, to.Why())
		return Plan{}, k.err()
	}
	acknowledgers := w.planAcknowledgers(i)
	w.to, w.link, w.b.enlist = c.Servers[i], c.linkFrom(i, c.Primary), acknowledgers.enlist
	w.checkOpened(i)
	w.checkGTIDMode(&w.to)
	w.checkCommits(i, acknowledgers.shortage)
	w.checkLocks()
	w.checkWorkload()
	w.checkAttachment(i)
	if err := k.err(); err != nil {
		return Plan{}, err
	}

	// A privileged account can still write on the primary, so the comparison is repeated once its commits are blocked.
	killFirst, killLater := w.killBackups()
	steps := slices.Concat(killFirst, releaseLocks(w.to), w.stopWrites(killLater))
	if topology.HasAll(c.Servers, i, c.Primary) { // otherwise an operator has overridden that
		steps = append(steps, w.catchUp()...)
	}
	steps = slices.Concat(steps, w.b.holdFeeds(w.to, w.link, asyncLimit), []Step{w.promoteOpened()})

	reason := "an operator has confirmed " + w.to.Name + ", which had been opened by hand"
	if own := topology.OwnErrant(w.to, w.from); own != "" {
		reason += "; its own transactions, up to " + own + ", reach all other servers"
	}
	return w.finish(steps, reason)
}

// undecided refuses to pass over a server that an operator may be making the primary.
func (k *checks) undecided(c Cluster) {
	if s := c.Facts().Undecided(); s != nil {
		k.doubt("elsewhere_ahead", "name "+s.Name+" to keep its writes, or follow lockstepctl explain to give them up",
			"%s has been opened by hand, and another primary would lack what was written there", s.Name)
	}
}

// checkOpened refuses a server that lacks transactions or is unfit. That it has left replication is what the operator confirms.
func (w *switchoverPlanner) checkOpened(i int) {
	servers := slices.Clone(w.c.Servers)
	servers[i].Detached = false
	w.k.unfit(&w.to, topology.Unfit(servers, w.c.Graph, w.c.Primary, i))

	from, to := w.from.Name, w.to.Name
	if !topology.HasAll(servers, i, w.c.Primary) {
		w.k.doubt("behind", "keep "+from+", or let "+to+" replicate them if it has written nothing",
			"%s lacks transactions of %s, and no longer replicates: promoting it loses them", to, from)
	} else if ahead := topology.Ahead(servers, i, false); ahead != "" {
		w.k.doubt("behind", "compare the servers, and save what only the others have",
			"promoting %s loses transactions: %s", to, ahead)
	}
}

// promoteOpened gives the server the primary's semi-sync settings, and removes a channel that an operator has only stopped.
// A rollback starts no replication there.
func (w *switchoverPlanner) promoteOpened() Step {
	channel := ""
	if w.link != nil {
		channel = w.link.Name
	}
	p := w.b.promotion(w.to, w.b.primarySemiSync(), channel)
	p.undo = []string{dialect.Of(w.to).SetReadOnly(w.c.readOnlyWait())}
	return p.step(w.to.Name)
}
