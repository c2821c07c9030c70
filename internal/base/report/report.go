// Package report owns what monitors tell about problems.
//
// # The catalog
//
// Each code of a fault, blocker or refusal has one [Entry], which says what the code means for clients, the verdict, alarms and
// remedies. Other packages ask [Lookup] and keep no lists of codes.
//
// # The primary monitor's report
//
// A [Report] carries what only the primary monitor knows to the other monitors, which display it and never act on it.
//
// The primary monitor spells the report out in advisory locks. Unlike a table, they need no privilege, work on a locked or
// read-only server, and end with the session that holds the server lock. A row in the state table would not do: a backup's lock
// blocks the write, and on a MySQL replica the write must turn super_read_only off and on, which can stall the applier or undo
// a promotion.
//
// The report is compressed JSON with a checksum. A change shares the round trip of the next probe. One column in a secondary's
// probe shows whether the report has changed, and the secondary then reads it from one server, in the background. The report is not
// encrypted. An account that knows the lock names can read it or make it unreadable, but cannot forge it, because only the locks
// of the session that holds the server lock count.
//
// The pause of a switchover is no outage, so the report has none then. A secondary learns of the switchover from the primary
// monitor's announcement, which is faster than the report, and applies its own switchover_timeout.
//
// Monitors of different versions read the JSON and the lock names, so both must stay compatible. The package does no I/O.
package report

import "time"

// Report is what the primary monitor has to tell. Each list has its most severe entries first.
type Report struct {
	// Primary is the server that the primary monitor offers; "" for none.
	Primary  string    `json:"primary,omitempty"`
	Outage   Outage    `json:"outage,omitzero"`
	Running  Running   `json:"running,omitzero"`
	Faults   []Problem `json:"faults,omitempty"`
	Blockers []Problem `json:"blockers,omitempty"`
	Joining  []string  `json:"joining,omitempty"`
	Rebuilds []Rebuild `json:"rebuilds,omitempty"`
	Leader   Leader    `json:"leader,omitzero"`
	// Pause is the version of that state row while a replica cannot store it. A secondary that lacks it reads the table early.
	Pause uint64 `json:"pause,omitempty"`
	// Shortened is true if something was left out for lack of room.
	Shortened bool `json:"shortened,omitempty"`
}

// PausedText is shown while an operator has paused automatic operations.
const PausedText = "automatic operations are paused"

// WritableStartText begins the note about a server that a monitor has seen start writable.
const WritableStartText = "a server has started without read_only: "

// CodeLastMonitor is the fault of a cluster that has lost its spare monitors. SparesLostText begins that fault, and the note before it.
const (
	CodeLastMonitor = "last_monitor"
	SparesLostText  = "the cluster has lost its spare monitors"
)

// Leader is planning.Leader, from which a secondary makes the same forecast as the primary monitor.
type Leader struct {
	RoundTrip     time.Duration `json:"round_trip_ns,omitempty"`
	BesidePrimary bool          `json:"beside_primary,omitempty"`
	Settling      bool          `json:"settling,omitempty"`
}

// Problem is a fault, a blocker or the cause of an outage.
type Problem struct {
	Code   string `json:"code"`
	Server string `json:"server,omitempty"`
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"`
	// Explained is true for a fault that the Outage covers.
	Explained bool `json:"explained,omitempty"`
}

// Outage is the diagnosis of a cluster that takes no writes. Its Code is empty otherwise.
type Outage struct {
	Problem
	Means   string `json:"means,omitempty"`
	Command string `json:"command,omitempty"`
	// Passes is true if the primary monitor is already ending the outage.
	Passes bool `json:"passes,omitempty"`
	// Isolated is true if the primary monitor only lacks a read lease. Other monitors may have theirs.
	Isolated bool `json:"isolated,omitempty"`
	// Failed is true if the primary has failed. Pending then says why it has not been replaced.
	Failed  bool   `json:"failed,omitempty"`
	Pending string `json:"pending,omitempty"`
}

// Running is the operation that moves the primary. Its Kind is empty if there is none.
type Running struct {
	ID     string `json:"id"`
	Kind   string `json:"kind"`
	From   string `json:"from,omitempty"`
	To     string `json:"to"`
	Step   string `json:"step"`
	Detail string `json:"detail,omitempty"`
	Remedy string `json:"remedy,omitempty"`
}

// Rebuild is the progress of a running rebuild or flashback.
type Rebuild struct {
	Server    string   `json:"server"`
	Step      string   `json:"step,omitempty"`
	Doing     string   `json:"doing,omitempty"`
	Percent   *float64 `json:"percent,omitempty"`
	ElapsedMS int64    `json:"elapsed_ms,omitempty"`
}

// Empty reports whether there is nothing to tell.
func (r *Report) Empty() bool { return !r.HasFindings() && r.Leader == Leader{} && r.Pause == 0 }

// HasFindings reports whether something is wrong or in progress.
func (r *Report) HasFindings() bool {
	return r.urgent() || r.Shortened || len(r.Faults)+len(r.Blockers)+len(r.Joining)+len(r.Rebuilds) > 0
}

// urgent reports whether clients may be waiting for the primary monitor.
func (r *Report) urgent() bool { return r.Outage.Code != "" || r.Running.Kind != "" }

// field is the kind of a string in a report.
type field uint8

const (
	code   field = iota // becomes a label of a metric
	server              // a member's name
	name                // of an operation or a step
	prose               // may quote a server's error message
	advice              // may contain statements and commands to paste
)

// rewritten returns a copy in which f has replaced every string that is not empty.
func (r Report) rewritten(f func(field, string) string) Report {
	edit := func(kind field, texts ...*string) {
		for _, text := range texts {
			if *text != "" {
				*text = f(kind, *text)
			}
		}
	}
	problem := func(p *Problem) {
		edit(code, &p.Code)
		edit(server, &p.Server)
		edit(prose, &p.Text)
		edit(advice, &p.Remedy)
	}
	problem(&r.Outage.Problem)
	edit(code, &r.Running.Kind)
	edit(server, &r.Primary, &r.Running.From, &r.Running.To)
	edit(name, &r.Running.ID, &r.Running.Step)
	edit(prose, &r.Outage.Means, &r.Outage.Pending, &r.Running.Detail)
	edit(advice, &r.Outage.Command, &r.Running.Remedy)
	r.Faults, r.Blockers = edited(r.Faults, problem), edited(r.Blockers, problem)
	r.Joining = edited(r.Joining, func(s *string) { edit(server, s) })
	r.Rebuilds = edited(r.Rebuilds, func(b *Rebuild) {
		edit(server, &b.Server)
		edit(name, &b.Step)
		edit(prose, &b.Doing)
	})
	return r
}

func edited[T any](list []T, edit func(*T)) []T {
	list = append([]T(nil), list...)
	for i := range list {
		edit(&list[i])
	}
	return list
}
