package planning

import (
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// Codes of work on a replica that a failover would have to wait for.
const (
	codeLockKept      = "lock_kept"
	codeLongStatement = "long_statement"
)

// freeingTakes is about how long a failover needs to find and kill what blocks a replica.
const freeingTakes = stuckAfter + time.Second

// keptLock is the fault of a server that is locked by a connection which no failover kills.
func keptLock(s *topology.Server) topology.Fault {
	if !s.Activity.Kept {
		return topology.Fault{}
	}
	return topology.Fault{Code: codeLockKept, Remedy: "wait for it, or on " + s.Name + " kill " + s.Activity.Holder(),
		Text: "a backup or another session holds a lock on " + s.Name + ", and a failover may have to wait for it, " +
			"because the monitor's account and those in keep_connections are not killed"}
}

// longStatement is the fault of a server whose SQL thread has to finish a statement of unknown length.
func longStatement(s *topology.Server) topology.Fault {
	if !s.Activity.InLongStatement() {
		return topology.Fault{}
	}
	return topology.Fault{Code: codeLongStatement, Remedy: "wait until " + s.Name + " has applied it",
		Text: fmt.Sprintf("%s has been applying one transaction for over %v, and writes would not resume before it ends", s.Name, topology.LongStatement)}
}

// occupied reports whether a server cannot apply the primary's last transaction at once.
func occupied(s *topology.Server) bool {
	return s.Locked || s.Activity.Blocked || s.Activity.Applying >= stuckAfter
}

// mustBeFreed reports whether other work keeps replica i from being repointed to server to. MySQL stops only the
// IO thread for that, which no lock prevents.
func (pl planner) mustBeFreed(i, to int) bool {
	s := &pl.c.Servers[i]
	return s.Flavor != topology.MySQL && i != pl.c.Primary && pl.c.linkFrom(i, to) == nil && occupied(s)
}

// cannotBeFreed says why a failover could not end that work.
func (pl planner) cannotBeFreed(i, to int) topology.Fault {
	s := &pl.c.Servers[i]
	switch {
	case !pl.mustBeFreed(i, to) || s.Activity.Interruptible:
		return topology.Fault{}
	case s.Activity.Blocked:
		return keptLock(s)
	}
	return longStatement(s)
}

// addActivity notes the work that a failover to a successor would wait for without limit.
func (f *Forecast) addActivity(sel selector, chosen succession) {
	to, donor := &sel.c.Servers[chosen.to], &sel.c.Servers[chosen.donor]
	if donor.Activity.Blocked {
		f.add(donor.Name, keptLock(donor))
	}
	if sel.crash == nil || sel.crash.Ahead < 0 {
		f.add(to.Name, longStatement(to))
	} else if donor.Activity.InLongStatement() {
		f.MayWaitFor = append(f.MayWaitFor, donor.Name)
	}
}

// freeing is how long a failover spends on freeing the successor and the replicas that acknowledge its commits.
func (pl planner) freeing(to int) (takes time.Duration) {
	if s := &pl.c.Servers[to]; s.Activity.Blocked && !s.Locked { // the holder of a backup lock is killed at once
		takes = freeingTakes
	}
	if pl.semiSyncAfter(to).Blocks() {
		takes += time.Duration(pl.acknowledgers(to).toFree) * freeingTakes
	}
	return takes
}
