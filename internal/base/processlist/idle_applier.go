package processlist

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
)

// ApplierIdle returns "1" in the column idle if the only channel of a MySQL replica, whose IO thread is stopped, has nothing to do:
// its SQL thread has read the whole relay log, and no worker is busy or blocked. Whatever is then unapplied is a partial transaction.
// The workers are counted, because one that runs a trigger or a routine can be listed under the definer's name.
// A worker also looks idle just before it wakes up, so only IdleAnswers such answers in a row prove that, IdlePause apart.
const ApplierIdle = "SELECT IFNULL(SUM(STATE LIKE '%has read all relay log%')=1 AND " +
	"SUM(STATE='Waiting for an event from Coordinator')=COUNT(*)-1 " +
	"/*!80026 AND COUNT(*)>@@replica_parallel_workers */,0) AS idle FROM information_schema.PROCESSLIST WHERE " + mysql.Replicates

// The repetitions of ApplierIdle.
const (
	IdleAnswers = 3
	IdlePause   = 500 * time.Millisecond
)
