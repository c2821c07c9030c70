package operation

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/reconcile"
	"github.com/lockstep-ha/lockstep/topology"
)

// Kind is what an operation does.
type Kind string

// Kinds of operations.
const (
	Failover         Kind = "failover"
	Switchover       Kind = "switchover"
	Rejoin           Kind = "rejoin"
	ResetReplication Kind = "reset-replication"
	Rebuild          Kind = "rebuild"
	Relocate         Kind = "relocate"
	Flashback        Kind = "flashback"
	// Restart is a run of Policy.RestartCommand. It appears in records and cannot be requested.
	Restart Kind = "restart"
)

// Request is what an operator, or the monitor itself, asks for.
type Request struct {
	Kind Kind `json:"kind"`
	// To names the new primary of a failover, switchover or reset-replication, or
	// the server that is to rejoin; "" lets the planner choose.
	To string `json:"to,omitempty"`
	// Force overrides refusals that allow it.
	Force bool `json:"force,omitempty"`
	// From is the server whose data a rebuild copies; "" lets the planner choose. A switchover with From is for a
	// primary that is about to stop, and kills the backups, long writes and schema changes that are in its way.
	From string `json:"from,omitempty"`
	// Login replaces the policy's RebuildUser in a rebuild.
	Login *Login `json:"-"`
	// NotBefore is the instant before which a failover must not promote; what can be
	// taken back is done before.
	NotBefore time.Duration `json:"-"`
	// Revoke fences the primary by taking its replicas away, instead of waiting until NotBefore: see Verdict.Revocable.
	Revoke bool `json:"-"`
	// Automatic is true for what the monitor starts by itself.
	Automatic bool `json:"-"`
	// RequestedBy is who asked, for the record.
	RequestedBy string `json:"-"`
}

// Plan is an operation that has not been run. A plan that was made from one
// observation is run on later ones: each step looks again.
type Plan struct {
	Kind Kind `json:"kind"`
	// From is the primary that is replaced, the server whose data a rebuild copies, or the new source of a relocation;
	// To the server that the plan is about: the new primary, or the one that joins.
	From string `json:"from,omitempty"`
	To   string `json:"to"`
	// Reason says why To was chosen.
	Reason string `json:"reason,omitempty"`
	// Overrides are the checks that failed and were overridden by force.
	Overrides []string `json:"overrides,omitempty"`
	// Notes say what a switchover would wait for, and which daemons cannot reach its target. In a dry run they also list the
	// connections that it would kill, and the connected accounts that bypass read_only. If an operator replaces a primary that
	// is still running, they say whether a confirmed commit can be lost.
	Notes []string `json:"notes,omitempty"`
	// Lossy is true where one of these is that other servers have what the new primary lacks.
	Lossy bool `json:"lossy,omitempty"`
	// Revokes is true for a failover that fences the primary by taking its replicas away.
	Revokes bool `json:"revokes,omitempty"`
	// Replicated is how far a replica had applied the binary log of From when a failover was planned.
	Replicated topology.LogPosition `json:"-"`
	// Steps are run one after the other; when the last is done the operation has
	// had its effect, and To is published where it is the new primary.
	Steps []Step `json:"steps"`
	// Then are run after that, the list of each server in parallel to the others.
	// A failure there does not take back what was done. In a monitor they are a preview: it
	// derives the same steps after the promotion, for what each server still needs then.
	Then [][]Step `json:"then"`
	// intent is what a monitor stores before the promotion; the zero value for a plan without one.
	intent reconcile.Intent
	// forced is what the Request said.
	forced bool
	// diverged is true for a rebuild that was forced although only its target has some transactions, and the primary refuses it for them.
	diverged bool
	// vacates is true for a switchover from a primary that is about to stop.
	vacates bool
	// begun is how far an earlier rebuild of the target got.
	begun Phase
	// marked is how far an earlier flashback of the target got.
	marked FlashbackMark
	// donor is the replica from which To catches up, "" for none.
	donor string
	// pending is Cluster.Pending.
	pending []string
	// warning goes into the record once To is promoted, "" for none.
	warning string
	// premise must still hold on the last probes before the promotion; nil for none.
	premise condition
	// loss is the zero value unless this is a failover.
	loss lossAccount
}

// Movement says what an operation does to which servers, as in "switchover from s1 to
// s2", "rejoin of s1" or "rebuild of s3 from s2".
func Movement(kind Kind, from, to string) string {
	origin := ""
	if from != "" {
		origin = " from " + from
	}
	switch kind {
	case Rejoin, Rebuild, Flashback:
		return string(kind) + " of " + to + origin
	case Relocate:
		return "relocation of " + to + " below " + from
	case Failover, Switchover, ResetReplication:
	}
	return string(kind) + origin + " to " + to
}

// String formats the plan for an operator.
func (p Plan) String() string {
	var b strings.Builder
	b.WriteString(Movement(p.Kind, p.From, p.To) + "\n")
	if p.Reason != "" {
		fmt.Fprintf(&b, "  %s\n", p.Reason)
	}
	for _, o := range p.Overrides {
		fmt.Fprintf(&b, "  overridden: %s\n", o)
	}
	for _, note := range p.Notes {
		fmt.Fprintf(&b, "  %s\n", note)
	}
	n := 0
	write := func(s Step) {
		n++
		fmt.Fprintf(&b, "%3d. %s: %s (at most %v)\n", n, s.Server, s.Name, s.limit())
		for line := range strings.SplitSeq(s.Statement, "\n") {
			fmt.Fprintf(&b, "       %s\n", line)
		}
		if s.Undo != "" {
			fmt.Fprintf(&b, "     undo: %s\n", s.Undo)
		}
		fmt.Fprintf(&b, "     then: %s\n", s.After)
	}
	for _, s := range p.Steps {
		write(s)
	}
	if len(p.Then) > 0 {
		b.WriteString("  after that, on each server in parallel:\n")
	}
	for _, lane := range p.Then {
		for _, s := range lane {
			write(s)
		}
	}
	return b.String()
}
