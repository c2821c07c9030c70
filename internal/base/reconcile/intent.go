package reconcile

import (
	"cmp"
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Stage is how far the operation of an intent is known to have got. The values are stored.
type Stage string

const (
	// Ended means that no operation is open. Duties of the primary may be left.
	Ended Stage = ""
	// Planned means that the promotion may or may not have happened.
	Planned Stage = "planned"
	// Promoted means that the promotion is recorded, and that no monitor has completed the operation.
	Promoted Stage = "promoted"
)

// Intent is what an operation that moves the primary stores before its promotion. The zero value asks for nothing.
type Intent struct {
	Origin `json:"origin,omitzero"`
	Stage  Stage `json:"stage,omitempty"`
	// From is the primary that is replaced; "" for none.
	From string `json:"from,omitempty"`
	To   string `json:"to"`
	// Required is the GTID position that To applies before it is promoted; "" if the plan requires none.
	Required string `json:"required,omitempty"`
	// Lossy is true if other servers may have transactions that To lacks.
	Lossy  bool   `json:"lossy,omitempty"`
	Duties []Duty `json:"duties,omitempty"`
	// Seals is true if an operator's failover sets From read-only, which has to be undone if there is no promotion.
	Seals bool `json:"seals,omitempty"`
	// Events is nil unless a switchover has listed the scheduled events of From.
	Events *Events `json:"events,omitempty"`
	// Disconnects are the channels whose IO thread a reset-replication stops before the first deletion, by server name.
	Disconnects map[string][]string `json:"disconnects,omitempty"`
	// Histories is nil until a reset-replication deletes the first history.
	Histories Histories `json:"histories,omitempty"`
	// SameData has the servers of a reset that had their own stamp in the state table. The value is false once a server has shown
	// another stamp or none: it was reinstalled or restored, which its GTIDs cannot tell from a deletion.
	SameData map[string]bool `json:"same_data,omitempty"`
	// Earlier is what the previous intent had left to do on From. It applies again if there is no promotion.
	Earlier *Intent `json:"earlier,omitempty"`
	// CompletedAs is the ID of the record that has completed the operation. The intent stays until the history has that record.
	CompletedAs string `json:"completed_as,omitempty"`
	// Adopts is true if To is writable already, so that an interrupted operation may know its duties better.
	Adopts bool `json:"-"`
}

// Origin describes the operation of an intent, for the record of the monitor that completes it.
type Origin struct {
	ID          string   `json:"id"`
	Kind        string   `json:"kind"`
	Monitor     string   `json:"monitor"`
	Automatic   bool     `json:"automatic,omitempty"`
	RequestedBy string   `json:"requested_by,omitempty"`
	Reason      string   `json:"reason,omitempty"`
	Overrides   []string `json:"overrides,omitempty"`
}

// Events says which scheduled events are meant to run.
type Events struct {
	// Disabled are the schemas and names of the events that did not run on the former primary.
	Disabled [][2]string `json:"disabled,omitempty"`
}

// MayHaveSealed reports whether a failover that has recorded no promotion may have left a server read-only.
func (in Intent) MayHaveSealed(server string) bool {
	return in.Stage == Planned && in.Seals && in.From == server
}

// Owes reports whether a task is left to do on any server.
func (in Intent) Owes(t Task) bool {
	return slices.ContainsFunc(in.Duties, func(d Duty) bool { return d.Task == t })
}

// Without returns the intent without a duty that has been carried out.
func (in Intent) Without(done Duty) Intent {
	in.Duties = slices.DeleteFunc(slices.Clone(in.Duties), done.Same)
	return in
}

// WithEvents returns the intent with the duty to enable the scheduled events of To.
func (in Intent) WithEvents() Intent {
	if !in.Owes(EnableEvents) {
		in.Duties = slices.Concat([]Duty{{Server: in.To, Task: EnableEvents}}, in.Duties)
	}
	return in
}

// Rest is what stays to do when the operation has ended after its promotion. The duties of replicas are dropped:
// a replica that could not follow at once is rejoined, which checks its data first.
func (in Intent) Rest() Intent {
	duties := slices.DeleteFunc(slices.Clone(in.Duties), func(d Duty) bool { return d.Task != EnableEvents && d.Task != RunPromotionSQL })
	if len(duties) == 0 {
		return Intent{}
	}
	return Intent{To: in.To, Duties: duties, Events: in.Events}
}

// Completed returns the intent of an operation that has ended after its promotion, as the record with an ID.
func (in Intent) Completed(id string) Intent {
	in.Duties, in.CompletedAs = in.Rest().Duties, id
	return in
}

// Withdrawn is what stays to do when the operation has ended without a promotion. rolledBack is true if all its steps were undone.
func (in Intent) Withdrawn(rolledBack bool) (rest Intent) {
	if in.Earlier != nil {
		rest = *in.Earlier
	}
	if disabledEvents := in.Kind == "switchover"; disabledEvents && !rolledBack {
		rest.To, rest.Events = in.From, cmp.Or(in.Events, rest.Events)
		return rest.WithEvents()
	}
	return rest
}

// Replacing returns a new intent with what it inherits from the stored one.
func (in Intent) Replacing(stored Intent) Intent {
	if in.Adopts && stored.Stage != Ended && stored.From == in.From && stored.To == in.To {
		others := slices.DeleteFunc(slices.Clone(in.Duties), func(d Duty) bool { return slices.ContainsFunc(stored.Duties, d.Same) })
		in.Duties, in.Events = slices.Concat(stored.Duties, others), stored.Events
	}
	if in.Kind == stored.Kind && stored.Stage == Planned { // a repeated reset may fail before its own first deletion
		in.Histories, in.SameData = stored.Histories, stored.SameData
	}
	in.Seals = in.Seals || stored.MayHaveSealed(in.From)
	primary, rest := cmp.Or(in.From, in.To), stored.Rest()
	if stored.Stage == Planned && stored.To != primary {
		rest = stored.Withdrawn(false)
	}
	if rest.To == primary {
		in.Earlier = &rest
	}
	return in
}

// Review returns the intent that applies now that a primary serves and no operation runs. promoted is true if that
// primary shows a promotion which has not been recorded.
func Review(in Intent, primary *topology.Server) (next Intent, promoted bool) {
	if in.Stage == Planned && in.To == primary.Name && showsPromotion(in, primary) {
		in.Stage, in.Earlier = Promoted, nil
		return in, true
	}
	if in.Stage == Planned {
		in = in.Withdrawn(false)
	}
	if in.To != primary.Name {
		return Intent{}, false
	}
	return in, false
}

// showsPromotion reports whether it is the plan that has made its successor writable.
func showsPromotion(in Intent, primary *topology.Server) bool {
	if len(in.Histories) > 0 {
		return in.Histories.Deleted()
	}
	// An operation that replaces no other primary leaves no sign of its promotion.
	return in.From != "" && hasRequired(in, primary)
}

// hasRequired tells the planned promotion from one by an operator who has discarded the relay log. That one may have lost
// confirmed commits, so the former primary must not be healed as if it had none.
func hasRequired(in Intent, primary *topology.Server) bool {
	if primary.Flavor == topology.MySQL {
		required, err := gtid.ParseSet(in.Required)
		return err == nil && primary.BinlogState.Set().Contains(required)
	}
	required, err := gtid.ParsePosition(in.Required)
	return err == nil && primary.Unapplied(&topology.Replication{Received: required}) == 0
}
