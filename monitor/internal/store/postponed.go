package store

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// postponedGrace is how long the write of a copy may be postponed before that is a fault.
const postponedGrace = 30 * time.Second

// versionStride exceeds the number of changes of a row that are likely to have been postponed.
const versionStride = 1000

func isMySQL(sv topology.Server) bool { return sv.Flavor == topology.MySQL }

// nextVersion is that of a row's next value. An absent server may be the only one with several changes that an earlier
// monitor made. When it returns, those must not replace a newer setting, such as a pause.
func (st *Store) nextVersion(name string) uint64 {
	known := st.rows[name]
	if st.mayMissRows && known.witnesses != ownRow && st.has(name, routine) {
		return known.version + versionStride
	}
	return known.version + 1
}

// markStale notes that a server lacks the newest version of a row, and has the value held instead.
func (st *Store) markStale(server, row, held string) {
	st.stale[server] = true
	k, _ := st.kindOf(row)
	switch {
	case k.traits&dispensable != 0:
	case k.traits&routine != 0:
		st.lacks[server] = max(st.lacks[server], allowance.Routine)
	case k.traits&urgent != 0, k.suffices != nil && k.suffices(held):
		st.lacks[server] = max(st.lacks[server], allowance.Urgent)
	default:
		st.lacks[server] = allowance.Critical
	}
}

func (st *Store) markCurrent(server string) {
	delete(st.stale, server)
	delete(st.lacks, server)
	delete(st.lacksOptional, server)
}

// urgency is that of the next write to a server. Unless the primary stores a postponed row, that might be stored nowhere.
func (st *Store) urgency(s *snapshot.Snapshot, server string) allowance.Urgency {
	switch primary, i := s.Current(); {
	case primary == nil: // as in a standby, whose appliers may never pause
		return allowance.Critical
	case !s.Serving() || !st.canWrite(s, i) || st.writeProblems[primary.Name] != "":
		return max(st.lacks[server], allowance.Urgent)
	}
	return st.lacks[server]
}

// postponed says why the write of a stale copy waits; "" if it does not.
func (st *Store) postponed(server string) string {
	if err := st.gate.Postponed(server); err != nil && st.stale[server] {
		return err.Error()
	}
	return ""
}

// notePostponed keeps the time since which the write of each copy has waited, and repeats a write that has become more urgent.
func (st *Store) notePostponed(s *snapshot.Snapshot) {
	waits := func(server string) bool {
		i := s.Index(server)
		return i >= 0 && st.postponed(server) != "" && st.canWrite(s, i)
	}
	maps.DeleteFunc(st.postponedAt, func(server string, _ time.Duration) bool { return !waits(server) })
	for server := range st.stale {
		_, matters := st.lacks[server]
		if _, noted := st.postponedAt[server]; !noted && matters && waits(server) {
			st.postponedAt[server] = s.Now
		}
		if waits(server) && st.urgency(s, server) > st.tried[server] {
			st.RetryWrite()
		}
	}
}

func (st *Store) postponedFaults(s *snapshot.Snapshot) (out []snapshot.Fault) {
	for _, server := range st.env.Servers {
		why := st.gate.Postponed(server)
		if since, waits := st.postponedAt[server]; waits && why != nil && s.Now-since >= postponedGrace {
			out = append(out, postponedFault(server, why))
		}
	}
	return out
}

func postponedFault(server string, why error) snapshot.Fault {
	f := snapshot.Fault{Code: "state_not_kept", Server: server,
		Text: fmt.Sprintf("the shared state on %s is out of date, so a monitor that starts without the primary may miss "+
			"the beginning or the end of a pause or a maintenance: %v", server, why),
		Remedy: "wait: the monitor writes the state when the lock or the transaction has ended"}
	if errors.Is(why, allowance.ErrNonTransactional) {
		f.Remedy = "convert the tables to InnoDB, or give " + server + " one applier: see docs/special/myisam.md#one-applier-on-mysql"
	}
	return f
}

// waitingReplicas returns the MySQL replicas that can be written, if none of them has the newest state.
func (st *Store) waitingReplicas(s *snapshot.Snapshot) (waiting []string) {
	for i := range s.Servers {
		switch sv := &s.Servers[i]; {
		case sv.Name == s.Primary.Current || sv.Flavor != topology.MySQL || !st.canWrite(s, i):
		case !st.stale[sv.Name]:
			return nil
		default:
			waiting = append(waiting, sv.Name)
		}
	}
	return waiting
}

// Caveat is added to the reply to a command whose setting no MySQL replica has stored yet; "" otherwise.
func (st *Store) Caveat(s *snapshot.Snapshot) string {
	waiting := st.waitingReplicas(s)
	if len(waiting) == 0 || !st.Persistent() {
		return ""
	}
	return "; this is not stored on " + strings.Join(waiting, " or ") + " yet, so do not stop the primary together with all monitors"
}
