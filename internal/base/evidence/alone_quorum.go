package evidence

import (
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/topology"
)

// AloneQuorum says on which servers the row "alone" has to be. Any set that lets one server of a pair go on alone shares a
// server with any set that lets the other server lead.
type AloneQuorum struct {
	Servers []topology.Server
	Mode    election.Mode
}

// CanOutvote reports whether a monitor can have the majority without server i, on only one side of a partition.
func (q AloneQuorum) CanOutvote(i int) bool {
	return q.majority(func(name string) bool { return name != q.Servers[i].Name })
}

// ToLead reports whether the copies on some servers are enough to promote or reopen server i.
func (q AloneQuorum) ToLead(i int, servers []string) bool {
	has := func(name string) bool { return slices.Contains(servers, name) }
	return has(q.Servers[i].Name) && (!q.CanOutvote(i) || q.majority(has))
}

// ToPart reports whether they are enough for primary i to go on without its partner, which another monitor may be about to promote.
func (q AloneQuorum) ToPart(i, partner int, servers []string) bool {
	has := func(name string) bool { return slices.Contains(servers, name) }
	return has(q.Servers[i].Name) && (has(q.Servers[partner].Name) || q.majority(has))
}

func (q AloneQuorum) majority(counts func(server string) bool) bool {
	all, counted := 0, 0
	for i := range q.Servers {
		if all += q.Servers[i].Votes; counts(q.Servers[i].Name) {
			counted += q.Servers[i].Votes
		}
	}
	return q.Mode == election.MajorityOfAll && 2*counted > all
}
