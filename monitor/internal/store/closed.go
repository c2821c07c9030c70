package store

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// ServiceRow stores what evidence.Restore compares the servers with.
type ServiceRow struct {
	single[evidence.Service]
	at time.Duration
	// ownStamp is from the last read of each server's table.
	ownStamp map[string]topology.Tri
	// past and stop hold while the count of operations is pastOperations.
	past           evidence.Past
	stop           evidence.PlannedStop
	pastOperations uint64
}

func (r *ServiceRow) apply(_ evidence.Service, at time.Duration) { r.at = at }

// operations grows whenever a monitor of any release begins to move the primary or to replace the data of a server.
func (r *ServiceRow) operations() (n uint64) {
	for name, row := range r.st.rows {
		if statetable.CountsOperations(name) {
			n += row.version
		}
	}
	return n
}

// read takes in the tables that were just read, and their stamps.
func (r *ServiceRow) read(tables map[string]map[string]row, stamps map[string]string) {
	r.notePause()
	if r.ownStamp == nil {
		r.ownStamp = map[string]topology.Tri{}
	}
	for server, stamp := range stamps {
		if r.ownStamp[server] = topology.Unknown; stamp != "" {
			r.ownStamp[server] = topology.TriOf(stamp == r.st.Removed.stamp(server))
			r.stop.Read(tables[server][statetable.PauseName].version)
		}
	}
}

func (r *ServiceRow) notePause() {
	if r.st.state.Paused {
		r.stop.Paused(r.st.rows[statetable.PauseName].version)
	}
}

// Stamped reports whether a server had its own stamp when it was last read, and has not been rebuilt since.
func (r *ServiceRow) Stamped(server string) bool { return r.ownStamp[server] == topology.Yes }

// ShowsStamp reports whether the primary monitor's last read found a server with its own stamp; Unknown if that read missed it.
func (r *ServiceRow) ShowsStamp(server string) topology.Tri {
	if stamp, read := r.st.stamps[server]; read {
		return topology.TriOf(stamp == r.st.Removed.stamp(server))
	}
	return topology.Unknown
}

// Observe takes in a tick in any role. While no server takes writes, it has the table of a returning server read at once.
func (r *ServiceRow) Observe(s *snapshot.Snapshot) {
	if s.Serving() {
		_, primary := s.Current()
		r.past.Observe(s.Servers, primary)
		r.pastOperations = r.operations()
		r.stop.Serving(&s.Servers[primary], s.Now)
	} else {
		r.stop.NotServing(s.Servers, s.Now)
	}
	r.notePause()
	for i := range s.Previous {
		if s.Servers[i].Up() && !s.Previous[i].Up() && r.value.Primary != "" && !slices.ContainsFunc(s.Servers, topology.Server.Writable) {
			r.st.Invalidate()
		}
	}
}

// Record records the servers of a cluster that takes writes. The write that stores the record also stamps each server.
// A server that was last read with a donor's stamp counts as stamped only after a read has shown its own: until then
// it would look restored.
func (r *ServiceRow) Record(s *snapshot.Snapshot) {
	if !s.Serving() || !r.st.Persistent() || len(r.st.restores.emptiedAt) > 0 { // a dump changes the stamps, and a write would disturb it
		return
	}
	next := evidence.Service{Primary: s.Primary.Current, Traces: map[string]evidence.Trace{}, Operations: r.operations()}
	for i := range s.Servers {
		sv := &s.Servers[i]
		was, traced := r.value.Traces[sv.Name]
		switch own, read := r.ownStamp[sv.Name]; {
		case sv.Rebuilding != "" || sv.Maintenance:
			delete(r.ownStamp, sv.Name)
		case sv.Up() && sv.ReplicationKnown:
			stamped := was.Stamped || read && r.st.canWrite(s, i)
			next.Traces[sv.Name] = evidence.TraceOf(sv, stamped && own != topology.No)
		case traced:
			next.Traces[sv.Name] = was
		}
	}
	if next.Primary != r.value.Primary || next.Operations != r.value.Operations || !maps.Equal(next.Traces, r.value.Traces) {
		r.set(next)
	}
}

// restored says why the servers seem to be restored from a backup; "" if they do not.
func (r *ServiceRow) restored(s *snapshot.Snapshot) string {
	if s.Serving() {
		return ""
	}
	operations := r.operations()
	restore := evidence.Restore{Servers: s.Servers, Last: r.value, At: r.at, OwnStamp: r.ownStamp}
	restore.Outdated = r.value.Operations != operations
	if r.pastOperations == operations {
		restore.Had = r.past.Had()
		restore.StoppedAt = r.stop.Position()
	}
	return restore.Noticed()
}

// ClosedRow stores that the cluster waits for lockstepctl recover.
type ClosedRow struct{ single[statetable.Closed] }

// Holds reports whether no monitor may change a server.
func (r *ClosedRow) Holds() bool { return r.value != statetable.Closed{} }

// Restored reports whether the cluster is closed after a restore, and lockstepctl recover has not begun.
func (r *ClosedRow) Restored() bool { return r.value.Restored != "" }

// Stays reports whether the cluster is closed and will not be opened by the next Review.
func (r *ClosedRow) Stays(s *snapshot.Snapshot) bool {
	return r.Holds() && (!s.Serving() || r.value.WasWritable)
}

// Review closes a restored cluster, and opens one that an operator has made writable.
func (r *ClosedRow) Review(s *snapshot.Snapshot) {
	if !r.st.Persistent() || r.st.Unknown(s) {
		return
	}
	opened := func(sv topology.Server) bool {
		return sv.Writable() && !r.value.WasWritable && (r.value.Recovering == "" || r.value.Recovering == sv.Name)
	}
	if r.Holds() {
		if slices.ContainsFunc(s.Servers, opened) {
			r.set(statetable.Closed{})
		}
	} else if why := r.st.Service.restored(s); why != "" {
		r.set(statetable.Closed{Restored: why})
		r.st.env.Log.Error().Str("event", "restore_noticed").Str("reason", why).
			Msg("the servers were restored from a backup; none is made writable until lockstepctl recover has run")
	}
}

// Fault describes a cluster that is closed.
func (r *ClosedRow) Fault() snapshot.Fault {
	if server := r.value.Recovering; server != "" {
		return snapshot.Fault{Code: evidence.CodeAwaitsRecover, Text: "the recovery of " + server + " has not ended",
			Remedy: "if the command no longer runs, repeat lockstepctl recover " + server + " --config FILE"}
	}
	return snapshot.Fault{Code: evidence.CodeAwaitsRecover,
		Text: "the servers were restored from a backup, so none is made writable: " + r.value.Restored,
		Remedy: "replay the binary logs (docs/special/point-in-time.md), and then promote one server: " +
			"lockstepctl recover SERVER --config FILE"}
}
