package store

import (
	"maps"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// Watches has the watch of each server.
type Watches map[string]evidence.Watch

// StoppedPrimary returns the primary that an operator has set read-only, if that server answers; otherwise nil. A new primary
// monitor asks before it has observed the server, which may have restarted since the watch was stored.
func (w Watches) StoppedPrimary(s *snapshot.Snapshot) *topology.Server {
	for i := range s.Servers {
		if sv := &s.Servers[i]; w[sv.Name].Change == evidence.WritesStopped && w[sv.Name].StopsWrites(sv) {
			return sv
		}
	}
	return nil
}

// Opened reports whether an operator has made a replica writable. That excludes a server which has started writable.
func (w Watches) Opened(sv *topology.Server) bool { return sv.Writable() && w[sv.Name].ReadOnly }

// Amend returns the servers with StoppedByHand set.
func (w Watches) Amend(servers []topology.Server) []topology.Server {
	for i := range servers {
		if change := w[servers[i].Name].Change; change == evidence.ReceiverStopped || change == evidence.ChannelRemoved {
			servers = snapshot.Amend(servers, i, func(sv *topology.Server) { sv.StoppedByHand = true })
		}
	}
	return servers
}

type storedWatch struct {
	evidence.Watch
	// AgeMS is how long before the time of the row the server was seen.
	AgeMS int64 `json:"age_ms"`
}

type storedWatches struct {
	Servers map[string]storedWatch `json:"servers,omitempty"`
	// Operations is ServiceRow.operations. It differs after an operation of a program that does not keep this row.
	Operations uint64 `json:"operations"`
}

// ByHandRow stores State.ByHand. Changes reach the row when the table is next written.
type ByHandRow struct {
	single[storedWatches]
	// stored is the content of the row.
	stored Watches
	// unreviewed is true from the read of a new row until review.
	unreviewed bool
}

func (r *ByHandRow) apply(v storedWatches, at time.Duration) {
	r.stored, r.unreviewed = Watches{}, true
	for name, w := range v.Servers {
		w.SeenAt = at - time.Duration(w.AgeMS)*time.Millisecond
		r.stored[name] = w.Watch
	}
	r.st.state.ByHand = maps.Clone(r.stored)
}

// review follows a read of the table, before which the count of operations had some value.
func (r *ByHandRow) review(before uint64) {
	if now := r.st.Service.operations(); (r.unreviewed || now != before) && now != r.value.Operations {
		r.changeAll(evidence.Watch.Lasting)
	}
	r.unreviewed = false
}

func (r *ByHandRow) changeAll(change func(evidence.Watch) evidence.Watch) {
	for name, w := range r.st.state.ByHand {
		r.st.state.ByHand[name] = change(w)
	}
}

// Observe takes in a probe of the primary monitor.
func (r *ByHandRow) Observe(l evidence.Look) {
	l.Unrecorded = r.unrecorded(l.Server.Name)
	r.st.state.ByHand[l.Server.Name] = r.st.state.ByHand[l.Server.Name].Next(l)
}

// unrecorded is evidence.Look.Unrecorded. A monitor that fences the primary has no majority, and so cannot write the table.
func (r *ByHandRow) unrecorded(server string) bool {
	return !r.st.Persistent() || r.st.env.Policy.FenceOnLostMajority && server == r.st.state.Primary
}

// Interrupt is called when other monitors may have held the locks.
func (r *ByHandRow) Interrupt() { r.changeAll(evidence.Watch.Interrupted) }

// ExpectMove precedes an operation that may change every server. The manual changes that are known stay.
func (r *ByHandRow) ExpectMove() {
	r.changeAll(func(w evidence.Watch) evidence.Watch {
		w.Baseline = evidence.Baseline{}
		return w
	})
}

// ExpectStop precedes a repair that stops the IO thread of a server.
func (r *ByHandRow) ExpectStop(server string) {
	w := r.st.state.ByHand[server]
	w.Settled = false
	r.st.state.ByHand[server] = w
}

// HandBack leaves a server to Lockstep, whatever was done to it.
func (r *ByHandRow) HandBack(server string) { delete(r.st.state.ByHand, server) }

// mayBeRedated reports whether the change of another row is about to write a watch again that a restart has ended. Only its time
// shows that, and a server dates the rows on arrival: if this monitor freezes before it sends, the watch passes for the new run's.
func (r *ByHandRow) mayBeRedated(server string) bool {
	stored, w := r.stored[server], r.st.state.ByHand[server]
	baselineEnded := stored.Baseline != (evidence.Baseline{}) && stored.Baseline != w.Baseline
	changeEnded := stored.Change != evidence.Unchanged && stored.Change != w.Change
	return r.st.runs.outdated && (baselineEnded || changeEnded)
}

// save updates the row if it would mislead the next primary monitor.
func (r *ByHandRow) save() {
	operations, now := r.st.Service.operations(), r.st.env.Clock.Now()
	outdated := operations != r.value.Operations && len(r.stored) > 0
	for _, name := range r.st.env.Servers {
		outdated = outdated || r.st.state.ByHand[name].Outdates(r.stored[name], r.unrecorded(name)) || r.mayBeRedated(name)
	}
	if !outdated {
		return
	}
	v := storedWatches{Servers: map[string]storedWatch{}, Operations: operations}
	r.stored = Watches{}
	for _, name := range r.st.env.Servers {
		if w := r.st.state.ByHand[name]; w.Baseline != (evidence.Baseline{}) || w.Change != evidence.Unchanged {
			r.stored[name], v.Servers[name] = w, storedWatch{w, (now - w.SeenAt).Milliseconds()}
		}
	}
	r.write(v)
}
