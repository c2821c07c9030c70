package processlist

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/topology"
)

// ApplierIdle returns "1" in the column idle if the only channel of a MySQL replica, whose IO thread is stopped, has nothing to do:
// its SQL thread has read the whole relay log, and no worker is busy or blocked. Whatever is then unapplied is a partial transaction.
// The workers are counted, because a worker that runs a trigger or a routine can be listed under the definer's name.
// A worker also looks idle just before it wakes up, so only IdleAnswers such answers in a row prove that, IdlePause apart.
func ApplierIdle(v topology.Version) string {
	workers := "@@replica_parallel_workers"
	if !v.AtLeast(8, 0, 26) {
		workers = "@@slave_parallel_workers"
	}
	return "SELECT IFNULL(SUM(STATE LIKE '%has read all relay log%')=1 AND SUM(STATE='Waiting for an event from Coordinator')=COUNT(*)-1" +
		" AND COUNT(*)>" + workers + ",0) AS idle FROM information_schema.PROCESSLIST WHERE " + mysql.MayReplicate
}

// The repetitions of ApplierIdle.
const (
	IdleAnswers = 3
	IdlePause   = 500 * time.Millisecond
)
