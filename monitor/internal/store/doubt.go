package store

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// DoubtRow stores the evidence.Doubt about the recorded primary. After a failover, its entry in State.Deposed takes over.
type DoubtRow struct {
	single[storedDoubt]
	// unread is true until News has returned another monitor's value.
	unread bool
	noted  map[string]evidence.Doubt
}

type storedDoubt struct {
	Server       string `json:"server,omitempty"`
	ShutDown     bool   `json:"shut_down,omitempty"`
	Asynchronous bool   `json:"asynchronous,omitempty"`
	Unverified   bool   `json:"unverified,omitempty"`
	// Missing holds only at this count of operations. An older release leaves the row behind when it removes the
	// transactions or resets the GTIDs.
	Missing    string `json:"missing,omitempty"`
	Operations uint64 `json:"operations,omitempty"`
}

func (r *DoubtRow) apply(storedDoubt, time.Duration) { r.unread = true }

// News returns, by server, what another monitor has stored since the last call. It is nil if nothing has changed.
func (r *DoubtRow) News() map[string]evidence.Doubt {
	if !r.unread {
		return nil
	}
	r.unread = false
	if r.value.Server != r.st.state.Primary {
		return map[string]evidence.Doubt{}
	}
	d := evidence.Doubt{ShutDown: r.value.ShutDown, Asynchronous: r.value.Asynchronous, Unverified: r.value.Unverified}
	if r.value.Operations >= r.st.Service.operations() {
		if set, err := gtid.ParseSet(r.value.Missing); err == nil {
			d.Missing = gtid.PositionOfSet(set)
		} else {
			d.Missing, _ = gtid.ParsePosition(r.value.Missing) // an invalid row is ignored
		}
	}
	return map[string]evidence.Doubt{r.value.Server: d}
}

// Note notes what this monitor knows, which includes the results of News.
func (r *DoubtRow) Note(known map[string]evidence.Doubt) { r.noted = known }

// Record records what has been noted, and reports whether the row has changed. The table must have been read.
func (r *DoubtRow) Record() bool {
	d, known := r.noted[r.st.state.Primary]
	next := storedDoubt{ShutDown: d.ShutDown, Asynchronous: d.Asynchronous, Unverified: d.Unverified}
	if !d.Missing.IsEmpty() {
		next.Missing, next.Operations = d.Missing.String(), r.st.Service.operations()
	}
	if next != (storedDoubt{}) {
		next.Server = r.st.state.Primary
	}
	if !known || r.unread || next == r.value {
		return false
	}
	r.write(next)
	return true
}
