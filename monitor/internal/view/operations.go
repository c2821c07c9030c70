package view

import (
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// OperationsView says what a monitor does, and would do, on its own.
type OperationsView struct {
	// Running is the operation that moves the primary, nil for none.
	Running *RunningView `json:"running"`
	// Joining are the servers that are being joined to the primary.
	Joining []string `json:"joining"`
	// Rebuilding are the rebuilds of servers that have not ended.
	Rebuilding []RebuildView `json:"rebuilding"`
	// AutoFailover and AutoRejoin are the settings.
	AutoFailover bool `json:"auto_failover"`
	AutoRejoin   bool `json:"auto_rejoin"`
	// Paused is why automatic operations are off by a person's word, "" if not.
	Paused string `json:"paused,omitempty"`
	// Pause is nil unless that pause has a reason or a time limit.
	Pause *TermsView `json:"pause,omitempty"`
	// Blocked is why automatic failover is blocked by the last one, "" if not.
	Blocked string `json:"blocked,omitempty"`
	// Failed is true where the primary does not take writes; Pending says what is
	// waited for, or why nothing is done.
	Failed  bool   `json:"primary_failed"`
	Pending string `json:"pending,omitempty"`
	// Next is the server that would become the primary, "" for none, and Why the
	// reason; Rejected are the reasons against the others, by server.
	Next     string            `json:"next"`
	Why      string            `json:"why"`
	Rejected map[string]string `json:"rejected"`
	// Partner is the only server that can acknowledge the primary's commits in a pair; "" in any other cluster.
	// NotAlone says why the monitor would not let the primary go on without that server; "" if it would.
	Partner  string `json:"partner,omitempty"`
	NotAlone string `json:"not_alone,omitempty"`
}

func (o OperationsView) awaitsAcknowledger() bool { return o.Running != nil && o.Running.commitsWait }

// RunningView is an operation under way.
type RunningView struct {
	ID   string         `json:"id"`
	Kind operation.Kind `json:"kind"`
	From string         `json:"from,omitempty"`
	To   string         `json:"to"`
	// Step is the step under way.
	Step string `json:"step"`
	// Detail says what holds it up, as far as that is known.
	Detail string `json:"detail,omitempty"`
	// Remedy is what an operator must do so that the operation can go on; "" for nothing.
	Remedy string `json:"remedy,omitempty"`

	// commitsWait is set from a failover's promotion until the new primary can commit.
	commitsWait bool
}

// RebuildView is a rebuild that has not ended.
type RebuildView struct {
	Server string           `json:"server"`
	Donor  string           `json:"donor"`
	Method operation.Method `json:"method"`
	// Phase is what is noted on the servers: copying, replacing or copied; "" once the
	// server has whole data and only has to replicate.
	Phase     string `json:"phase"`
	Operation string `json:"operation"`
	// Running is true where this monitor is at it, or the primary monitor reports so; what follows is known only then.
	Running   bool   `json:"running"`
	Step      string `json:"step,omitempty"`
	ElapsedMS int64  `json:"elapsed_ms"`
	// Doing is what the method is doing, Percent how much of that is done, nil where it
	// does not say; Text is the last line that it wrote.
	Doing   string   `json:"doing,omitempty"`
	Percent *float64 `json:"percent"`
	Text    string   `json:"text,omitempty"`
}

// TermsView is the reason and the time limit of a pause or a maintenance.
type TermsView struct {
	// Reason is the operator's text.
	Reason string `json:"reason,omitempty"`
	// Until is when the setting ends, by this monitor's clock. It is zero if only an operator ends it.
	Until time.Time `json:"until,omitzero"`
	// Text says both, in words that can follow "paused" or "in maintenance".
	Text string `json:"text"`
}

// Suffix returns Text after a space, or "" for a nil view.
func (t *TermsView) Suffix() string {
	if t == nil {
		return ""
	}
	return " " + t.Text
}

// DrainView announces a switchover away from a server. It lasts until the next primary is published or the
// switchover has been undone.
type DrainView struct {
	Server string `json:"server"`
	// Hold is true once the server must get no new work.
	Hold bool `json:"hold"`
}

// Holds reports whether a server must get no new work. The view may be nil.
func (d *DrainView) Holds(server string) bool { return d != nil && d.Hold && d.Server == server }

// BacklogView compares the catch-up that a failover would wait for with Policy.MaxCatchUp. The primary monitor, the
// write ports and the routers slow the writers by it. It is the zero value if there is no such limit.
type BacklogView struct {
	LimitMS int64 `json:"limit_ms"`
	// Server is the possible successor with the shortest catch-up, "" if none has been measured.
	Server    string `json:"server"`
	CatchUpMS int64  `json:"catch_up_ms"`
	// Throttling is true from when the catch-up exceeds the limit until it has fallen to half of the limit.
	Throttling bool `json:"throttling"`
	// WrittenPerSecond counts the transactions of all clients. While Throttling, they are slowed to AllowedPerSecond.
	WrittenPerSecond float64 `json:"written_per_second"`
	AllowedPerSecond float64 `json:"allowed_per_second"`
	// Sample changes with each measurement.
	Sample int64 `json:"sample"`
}
