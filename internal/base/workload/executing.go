package workload

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// brief is the age below which a write is left to the wait of SET GLOBAL read_only. A busy primary always has such writes.
const brief = 100 * time.Millisecond

// Writes are the statements for which a drain may exceed its usual limit.
type Writes struct {
	// Executing are the writes and commits that need only time. One that is queued may be waiting for a client that the drain holds.
	Executing []Client
	// FrozeCache is true if INNODB_TRX was read: see CacheRest.
	FrozeCache bool
}

// FindWrites lists those of a certain age on a server, which ask queries. It finds none if the server does not tell.
func FindWrites(f topology.Flavor, age time.Duration, ask func(sql string) Reply) Writes {
	list := ask(RunningStatement(f)).Tables
	if len(list) == 0 {
		return Writes{}
	}
	phases := phasesIn(&list[0])
	found := slices.DeleteFunc(Clients(list), func(c Client) bool {
		changes := slices.Contains(writes, c.Kind) || phases[c.ID].commits
		return !changes || phases[c.ID].awaitsLock || c.Running < max(brief, age-rounding(f))
	})
	if len(found) == 0 {
		return Writes{}
	}
	queued := idsOf(Clients(ask(rowLockWaiters).Tables))
	return Writes{Executing: slices.DeleteFunc(found, func(c Client) bool { return queued[c.ID] }), FrozeCache: true}
}
