package replica

import (
	"math"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// lagSpread is how much further behind than the best one a replica of last resort may be. Replicas with similar
// backlogs share the readers, and one that is hours behind gets none.
const lagSpread = 10 * time.Second

// Candidate is a server of a cluster whose primary serves no reads.
type Candidate struct {
	Problems Problems
	Lag      topology.Lag
	// Delayed is true if an operator keeps the server behind.
	Delayed bool
	// Applies is true if the server is read-only and its SQL thread runs, whatever its IO thread does.
	Applies bool
	// ChangedRows is true if errant transactions of the server are known to have changed rows.
	ChangedRows bool
}

// LastResort says which servers get the readers while the primary serves none. There are none beside a healthy replica.
func LastResort(servers []Candidate) []bool {
	chosen, least := make([]bool, len(servers)), time.Duration(math.MaxInt64)
	for _, s := range servers {
		if s.Problems.Healthy() {
			return chosen
		}
		if s.usable() {
			least = min(least, s.behind())
		}
	}
	for i, s := range servers {
		chosen[i] = s.usable() && s.behind()-least <= lagSpread
	}
	for i, s := range servers {
		if chosen[i] && !s.ChangedRows { // it can serve in place of the errant ones
			for j, other := range servers {
				chosen[j] = chosen[j] && !other.ChangedRows
			}
			break
		}
	}
	return chosen
}

// behind ranks a replica whose lag is unknown after all others.
func (c Candidate) behind() time.Duration {
	if LagUnknown(c.Lag.Least, c.Lag.Source) || !c.Lag.Known {
		return math.MaxInt64/2 + c.Lag.Behind
	}
	return c.Lag.Behind
}

func (c Candidate) usable() bool {
	tolerated := Lagging
	// A failover stops IO threads. A thread that was stopped long before shows in a lag that can no longer be measured.
	if c.Applies && c.Lag.Known && !c.Lag.Least {
		tolerated |= NotReplicating
	}
	return !c.Delayed && c.Problems.HealthyExcept(tolerated)
}

// ForReaders leaves out the problems that do not count against a server that LastResort has chosen.
func (p Problems) ForReaders(lastResort bool) Problems {
	if lastResort {
		return p &^ (Lagging | NotReplicating)
	}
	return p
}
