package throttle

import (
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// A monitor makes a server's group commits wait, with values that it can tell from the operator's.

// Each variable carries its own mark, because an operator may set only one of them. A mark ends with the change itself,
// also at a restart. Other releases read the marks, so they must not change.
const (
	// markedCount is a group size that is never reached. MySQL allows at most 100,000.
	markedCount = 99973
	// A monitor's delay is a multiple of markStep plus markedMicros.
	markStep, markedMicros = 100, 73
)

// DefaultGroupCommit returns the values of a server on which nobody has set the variables.
func DefaultGroupCommit(f topology.Flavor) topology.GroupCommit {
	if f == topology.MySQL {
		return topology.GroupCommit{}
	}
	return topology.GroupCommit{Micros: 100_000}
}

// CommitDelay is what a server shows, and what its operator has set.
type CommitDelay struct {
	flavor     topology.Flavor
	Shown, Own topology.GroupCommit
}

// CommitDelayOf reads the probe of a server. saved are the operators' values of the servers that a monitor may have delayed.
func CommitDelayOf(sv *topology.Server, saved map[string]topology.GroupCommit) CommitDelay {
	s := CommitDelay{sv.Flavor, sv.GroupCommit, sv.GroupCommit}
	before, known := saved[sv.Name]
	if !known {
		before = DefaultGroupCommit(sv.Flavor)
	}
	if s.Shown.Count == markedCount {
		s.Own.Count, known = before.Count, true
	}
	if known && s.Shown.Micros%markStep == markedMicros {
		s.Own.Micros = before.Micros
	}
	return s
}

// Changed reports whether there is something to restore.
func (s CommitDelay) Changed() bool { return s.Shown != s.Own }

// Base is how long the operator's values make every group wait. A monitor only adds to it.
func (s CommitDelay) Base() time.Duration {
	if s.flavor == topology.MySQL && s.Own.Count == 0 {
		return duration(s.Own.Micros)
	}
	return 0
}

// Added is the delay that a monitor has added. It is zero once an operator has set either variable.
func (s CommitDelay) Added() time.Duration {
	if s.Shown.Count != markedCount || s.Shown.Micros%markStep != markedMicros {
		return 0
	}
	return max(duration(s.Shown.Micros)-s.Base(), 0)
}

func duration(micros uint64) time.Duration {
	return time.Duration(min(micros, 1<<40)) * time.Microsecond
}

// Add returns the statement that makes Added at most delay, or "" if that would change nothing. The statement has no
// effect if a variable has changed since the probe: a server evaluates all values of a SET before it assigns any.
func (s CommitDelay) Add(delay time.Duration) string {
	steps := uint64(max((s.Base()+delay).Microseconds()-markedMicros, 0)) / markStep
	to := topology.GroupCommit{Count: markedCount, Micros: steps*markStep + markedMicros}
	if to == s.Shown {
		return ""
	}
	count, micros := s.variables()
	unchanged := fmt.Sprintf("@@global.%s=%d AND @@global.%s=%d", count, s.Shown.Count, micros, s.Shown.Micros)
	return "SET " + assignIf(unchanged, count, to.Count) + ", " + assignIf(unchanged, micros, to.Micros)
}

// Restore returns the statement that gives each marked variable the operator's value again.
func (s CommitDelay) Restore() string {
	count, micros := s.variables()
	return "SET " + assignIf(fmt.Sprintf("@@global.%s=%d", count, markedCount), count, s.Own.Count) + ", " +
		assignIf(fmt.Sprintf("@@global.%s MOD %d=%d", micros, markStep, markedMicros), micros, s.Own.Micros)
}

// OwnText names the operator's values.
func (s CommitDelay) OwnText() string {
	count, micros := s.variables()
	return fmt.Sprintf("%s=%d, %s=%d", count, s.Own.Count, micros, s.Own.Micros)
}

func (s CommitDelay) variables() (count, micros string) {
	if s.flavor == topology.MySQL {
		return "binlog_group_commit_sync_no_delay_count", "binlog_group_commit_sync_delay"
	}
	return "binlog_commit_wait_count", "binlog_commit_wait_usec"
}

// assignIf casts, because MySQL makes a decimal of a signed and an unsigned integer, and refuses that for the variable.
func assignIf(condition, variable string, value uint64) string {
	return fmt.Sprintf("GLOBAL %s=CAST(IF(%s,%d,@@global.%[1]s) AS UNSIGNED)", variable, condition, value)
}
