package presence

import (
	"cmp"
	"slices"
	"time"
)

// Each bit costs a lookup, in the probe that keeps the locks alive, and every monitor reads every other. So a probe
// reads a bounded number of peers: the leader, some whose answer is awaited, and some of the others in turn.
const (
	// shortRead is how many bytes of a new record are read first. Most announcements fit.
	shortRead = 32
	// readBudget is how many bytes of new records one probe reads. It must cover a whole record.
	readBudget = 3 * shortRead
	// turnPeers is how many peers are read in turn. In a cluster with no more than that, each probe reads all.
	turnPeers = 16
	// awaitedPeers is how many awaited peers a probe reads. Clients wait for the leader's switchover, so it reads more.
	awaitedPeers    = 16
	awaitedByLeader = 64
	// restFactor and maxRestPeriods are for restAfter.
	restFactor     = 32
	maxRestPeriods = 2
)

// schedule decides how much of each peer the next statement reads. own is what this monitor announces.
func (d *Directory) schedule(own Status, now time.Duration) {
	bytes, awaited, turns := readBudget, awaitedPeers, 0
	if d.moreSlots {
		bytes = 0
	}
	rests := d.rests(now)
	if !rests {
		d.restedAt, d.slowest = now, 0
	}
	if d.leads() {
		awaited = awaitedByLeader
	}
	if len(d.entries) <= turnPeers || now >= d.turnAt && !rests { // early probes take no turn
		turns, d.turnAt = turnPeers, now+d.period/4
	}
	d.round++
	for _, e := range d.byPriority() {
		leader := e.connection == d.leader
		if e.asked = 1; leader && e.wanted == textStart {
			e.wanted = shortRead // its record is needed at once
		}
		switch {
		case e.wanted > 0 && e.wanted <= bytes && (leader || !rests):
			e.asked = e.wanted
			bytes -= e.wanted
		case leader:
		case awaited > 0 && d.awaits(e, own):
			awaited--
		case turns > 0 && !e.unread():
			turns--
		default:
			e.asked = 0
			continue
		}
		e.round = d.round
	}
}

// rests reports whether new records and turns have to wait, because many secondaries may have slowed the server by reading each
// other. A secondary needs only the leader to serve its clients. A passive monitor may be that of lockstepctl, which is awaited.
func (d *Directory) rests(now time.Duration) bool {
	return len(d.entries) > turnPeers && !d.leads() && d.own != record{} && now < d.restedAt+d.restAfter(d.slowest)
}

// restAfter is zero for a probe that distance can explain, and grows steeply beyond that.
func (d *Directory) restAfter(probe time.Duration) time.Duration {
	return min(max(restFactor*probe-d.period, 0), maxRestPeriods*d.period)
}

// byPriority returns the leader, then the peers that have not been read for the longest, and last those of which only the
// header is known.
func (d *Directory) byPriority() []*entry {
	rank := func(e *entry) uint64 {
		switch {
		case e.connection == d.leader:
			return 0
		case e.header != header{}:
			return d.round + 1 + uint64(e.header.instance()*d.shuffle)
		}
		return e.round + 1
	}
	return slices.SortedStableFunc(slices.Values(d.entries), func(a, b *entry) int { return cmp.Compare(rank(a), rank(b)) })
}

// awaits reports whether a drain, a switchover or a change of the server list may be waiting for a peer.
func (d *Directory) awaits(e *entry, own Status) bool {
	peer := e.status.decode()
	switch {
	case e.outdated || e.otherList:
		return true
	case !peer.Known || !own.Known:
		return false
	}
	return !d.agree(own, peer) || (own.Drain || own.Maintenance) && peer.Connections > 0
}

// agree compares what this monitor expects its peers to repeat. Only the leader waits for the phase.
func (d *Directory) agree(a, b Status) bool {
	return a.Drain == b.Drain && a.Maintenance == b.Maintenance && a.Avoided == b.Avoided && (a.Phase == b.Phase || !d.leads())
}

// expire has all slots and peers read again if an earlier answer could pass for the answer to a new announcement.
func (d *Directory) expire(a Announcement) {
	before := d.expected
	d.expected = a.Status
	if before.Phase != NoDrain { // every peer was read when this switchover began
		before.Phase = a.Status.Phase
	}
	if d.agree(before, a.Status) && a.List == d.list {
		return
	}
	d.Refresh()
	for _, e := range d.entries {
		e.outdated = true
		if a.List != d.list {
			e.otherList = a.List != ""
		}
	}
}

func (d *Directory) leads() bool { return d.leader == d.session }
