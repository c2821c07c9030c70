package members

import (
	"maps"
	"slices"
)

// Copies are the tables that a monitor has read while it held the server's lock, by server name.
type Copies struct {
	ByServer map[string]Copy
	// Excused are left out of a majority: the servers that are down, unless the quorum is majority_of_all.
	Excused map[string]bool
}

// majority reports whether more than half of some voters have a copy that satisfies a condition.
func (cs Copies) majority(voters []string, has func(Copy) bool) bool {
	votes, total := 0, 0
	for _, name := range voters {
		if c, ok := cs.ByServer[name]; ok && has(c) {
			votes++
		}
		if !cs.Excused[name] {
			total++
		}
	}
	return 2*votes > total
}

// Stored reports whether a list is on a majority of its voters, which finishes the change that led to it. The previous
// version differs in one vote at most, so each of its majorities then includes a server with this list.
func (cs Copies) Stored(l List) bool {
	has := func(c Copy) bool { return c.List.Version >= l.Version }
	return l.Version == 0 || cs.majority(l.Voters(), has)
}

// Newest merges all copies. Of two rows with the same rank, it always takes that of the first server by name.
func (cs Copies) Newest() (newest Copy) {
	for _, name := range slices.Sorted(maps.Keys(cs.ByServer)) {
		newest = newest.Merge(cs.ByServer[name])
	}
	return newest
}

// Proposer chooses the next version of a list, so that no two monitors ever choose different ones. It is Paxos with
// the voters' tables as acceptors: a write counts once it has been read back beside the proposer's own promise.
type Proposer struct {
	// ID tells the ballots of different monitor processes apart.
	ID uint32

	ballot   Rank
	proposed Ranked[List]
}

// Step returns the rows that every server should have, and the next version once it has been chosen. want is the
// change to propose, or the zero List. An unfinished proposal takes precedence, because it may have been chosen.
func (p *Proposer) Step(current List, cs Copies, want List) (write Copy, chosen List) {
	write.List = Ranked[List]{Rank{Version: current.Version}, current}
	next, newest := current.Version+1, cs.Newest()
	if newest.Proposal.Version == next {
		want = newest.Proposal.Value
	}
	if want.Version != next || newest.List.Version >= next || !cs.Stored(current) {
		return write, List{}
	}
	if newest.Proposal.Above(newest.Promise) {
		newest.Promise = newest.Proposal.Rank
	}
	if p.ballot.Version != next || newest.Promise.Above(p.ballot) {
		p.ballot = Rank{next, (newest.Promise.Ballot>>32+1)<<32 | uint64(p.ID)}
	}
	write.Promise = p.ballot
	promised := func(c Copy) bool { return c.Promise == p.ballot }
	if !cs.majority(current.Voters(), promised) {
		return write, List{}
	}
	if p.proposed.Rank != p.ballot {
		p.proposed = Ranked[List]{p.ballot, want}
	}
	write.Proposal = p.proposed
	accepted := func(c Copy) bool { return promised(c) && c.Proposal.Rank == p.ballot }
	if cs.majority(current.Voters(), accepted) && cs.majority(p.proposed.Value.Voters(), accepted) {
		return write, p.proposed.Value
	}
	return write, List{}
}
