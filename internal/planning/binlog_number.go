package planning

import (
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// Archives of binary logs go by file name, so a server whose logs were deleted must not begin at 000001 again.
// MySQL takes the number in the statement that resets its GTIDs. On MariaDB, the monitor rotates and purges empty logs up to the old
// number. It does the same after a clone, where an interrupted reset would lose the only record of the copy's position.
//
// RESET MASTER TO, followed by a harmless statement under each GTID of the state, would take constant time. But until that file is
// purged, a reader that connects would receive those statements in place of the real transactions, without an error.

// renumberLimit is short because the cluster may be unable to fail over meanwhile, which is worse than a reused name.
const renumberLimit = 15 * time.Second

// setHistory replaces the GTID history and the binary logs of t. On MySQL, the new log has the number next.
// RESET MASTER TO is of no use on MariaDB, where setting gtid_binlog_state starts the numbers again.
func setHistory(t topology.Server, position, state string, next uint64) []string {
	set := dialect.Of(t).SetHistory(position, state)
	if t.Flavor == topology.MySQL && next > 1 {
		set[0] += fmt.Sprint(" TO ", next)
	}
	return set
}

// hastenReset precedes setHistory. MariaDB's RESET MASTER would wait up to a second for InnoDB to flush by itself.
func hastenReset(t topology.Server) []string {
	if t.Flavor == topology.MySQL {
		return nil
	}
	return []string{"FLUSH LOCAL ENGINE LOGS"}
}

// continueNumbering returns the step that rotates the empty binary log of t up to a number; none for an unknown number.
func continueNumbering(t topology.Server, next uint64) []Step {
	if next <= 1 {
		return nil
	}
	after := fmt.Sprintf("the binary logs of %s are numbered from %d", t.Name, next)
	return []Step{newStep("number binary logs", t.Name, renumberLimit, after, renumber{next}).asOptional()}
}

// renumber is the kind of that step.
type renumber struct{ next uint64 }

func (renumber) describe() (text, undo string) {
	return "FLUSH LOCAL BINARY LOGS and PURGE BINARY LOGS, until the earlier names are passed", ""
}

func (r renumber) send(x *execution) result {
	return x.run.flashback.begin(x, FlashbackOrder{Task: TaskRenumber, NextBinlog: r.next})
}

func (renumber) poll(x *execution) result {
	return x.run.flashback.await(x, func(found Findings) result {
		if found.Obstacle != "" {
			return skip(fmt.Errorf("%s will reuse the names of earlier binary logs: %s; if you archive them, start a new directory",
				x.step.Server, found.Obstacle))
		}
		return done("")
	})
}
