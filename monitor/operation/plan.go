package operation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/receipts"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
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
	// Restart is a run of Policy.RestartCommand. It appears in records and cannot be requested.
	Restart Kind = "restart"
)

// Placement says that an operator has moved a replica below a source.
type Placement struct {
	Replica string `json:"replica"`
	Source  string `json:"source"`
}

// Cluster is what is known of a cluster at one instant.
type Cluster struct {
	// Now is the instant of the newest observation.
	Now     time.Duration
	Servers []topology.Server
	Graph   topology.Graph
	// Primary is the index of the chosen primary, up or down; negative for none.
	Primary int
	// Blank are those that have been the primary without a single transaction, and had none when they
	// were seen last before.
	Blank []string
	// Former are servers that this monitor has moved the primary away from.
	Former []string
	// Replaced are those that anybody has moved the primary away from. One of them that
	// replicates itself may be a relay on purpose.
	Replaced []string
	// Relocated are intended even if one of the two servers is a former primary.
	Relocated []Placement
	// Lingering are the former connections of this monitor that still hold locks, by
	// server: what was sent on them may still be carried out.
	Lingering map[string]uint64
	// Stopped are the servers on which an operation of this monitor that failed may have
	// stopped replication.
	Stopped []string
	// NoLocks is true where the monitor is alone and takes no locks.
	NoLocks bool
	// Lease is how long after the majority was seen a promotion may have its effect; zero for as
	// long as it takes.
	Lease time.Duration
	// ReadOnlyWait is how long a statement may wait for running commits on the connection that
	// holds a vote, which proves nothing meanwhile; zero for a second.
	ReadOnlyWait time.Duration
	// Had is, by replica of the primary or of a relay, the most that it was seen to have received:
	// see Detector.Had.
	Had map[string]gtid.Position
	// Gaps are the replicas that may have received more from the primary than they show, by name.
	Gaps map[string]receipts.Gap
	// Past is what the primary had for longer than MaxLoss: see Detector.Past.
	Past Past
	// Logging is what is known of the binary logs of filtering replicas: see Detector.Logging.
	Logging Logging
	// Histories is how far back the binary logs of MariaDB servers went when they were asked last,
	// by name.
	Histories map[string]History
	// SemiSync is what the primary side of semi-synchronous replication is to be set to; the zero
	// value where that is not known.
	SemiSync topology.SemiSync
	// AsynchronousSince names the replicas that are known to acknowledge nothing, each with the position
	// after which every commit has waited for the acknowledgement of another configured server.
	AsynchronousSince map[string]gtid.Position
	// Revocation is what decides, beyond a probe, whether SilentPrimaryDelay applies.
	Revocation Revocation
	// NoLogin is what servers have said that refuse the account of replicas, wherever it logs in from.
	NoLogin map[string]string
	// LoginWorks is true where the primary has accepted that account when it was asked last.
	LoginWorks bool
	// TLS is true where replicas are to connect over TLS: it is configured, or they did so when one
	// was connected last.
	TLS bool
}

// Index returns the index of a server, -1 for none of that name.
func (c Cluster) Index(name string) int {
	for i, s := range c.Servers {
		if s.Name == name {
			return i
		}
	}
	return -1
}

func (c Cluster) server(name string) (topology.Server, bool) {
	if i := c.Index(name); i >= 0 {
		return c.Servers[i], true
	}
	return topology.Server{}, false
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
	// Lossy is true where one of these is that other servers have what the new primary lacks.
	Lossy bool `json:"lossy,omitempty"`
	// Revokes is true for a failover that fences the primary by taking its replicas away.
	Revokes bool `json:"revokes,omitempty"`
	// Steps are run one after the other; when the last is done the operation has
	// had its effect, and To is published where it is the new primary.
	Steps []Step `json:"steps"`
	// Then are run after that, the list of each server in parallel to the others.
	// A failure there does not take back what was done.
	Then [][]Step `json:"then"`
	// forced is what the Request said.
	forced bool
	// begun is how far an earlier rebuild of the target got.
	begun Phase
	// donor is the replica from which To catches up, "" for none.
	donor string
	// warning goes into the record once To is promoted, "" for none.
	warning string
}

// Step is one thing to do on one server.
type Step struct {
	Name   string `json:"name"`
	Server string `json:"server"`
	// Statement is what is sent, with secrets masked; or what is waited for.
	Statement string `json:"statement"`
	// LimitMS is how long it may take.
	LimitMS int64 `json:"limit_ms"`
	// Undo is what takes it back if a later step fails, "" for nothing.
	Undo string `json:"undo,omitempty"`
	// After is what is true after it.
	After string `json:"after"`

	sql, undo string
	// waits is how long the server itself may wait before it carries the step out.
	waits time.Duration
	// wait is the condition of a step that only looks; why says what is missing.
	wait func(c Cluster, since time.Duration) (ok bool, why string)
	// seen tells, after an answer was lost or a statement was refused half-way,
	// whether the step has had its effect all the same.
	seen func(s topology.Server) bool
	// special names the steps whose statements depend on what a server answers.
	special special
	// aside steps may take longer than a lease lasts: whether they had their effect
	// is seen, not awaited.
	aside bool
	// patience is how long the answer to such a step is awaited; zero for backgroundPatience.
	patience time.Duration
	// again is what a step that only looks sends while it waits, each until it is seen to
	// have had its effect.
	again []Step
	// missed is set where again is sent only if the step of before was refused, could not be
	// sent, or has had no effect after half of the limit.
	missed bool
	// otherwise replaces the rest of the plan if a step that only looks times out.
	otherwise *Plan
	// final marks a step after which nothing is undone.
	final bool
	// soft steps may fail: the run goes on with a warning.
	soft bool
	// blocks marks the step that keeps everybody from committing. It is left out where the account
	// lacks the privilege, and sent again where its answer was lost.
	blocks bool
	// leads marks the step that makes a server replicate from another one.
	leads bool
	// speaks is the dialect of Server, where the statements are made as the step runs.
	speaks dialect.Dialect
	// purge names a server on which the connections of accounts that may write to a
	// read-only server are ended again before a wait is over; "" for none.
	purge string
	// stops is true where replication is stopped, which a replica that waits for an
	// acknowledgement keeps from ending.
	stops bool
	// turn marks the step after which To is the primary.
	turn bool
	// copy is what a step copies that replaces the data of a server; nil for others.
	copy *CopyOrder
	// more makes the steps that follow, which replace those of the plan, from what is
	// seen by then, after an instant; wait says what is missing.
	more func(c Cluster, since time.Duration, position gtid.Position) (steps []Step, wait string, err error)
	// aloof steps go on while the primary is moved; after over the server that is
	// rebuilt is like any other.
	aloof, over bool
}

type special uint8

const (
	plain special = iota
	killSessions
	killClients
	killOpen
	killBlocked
	eventsOff
	eventsOn
)

func (s Step) limit() time.Duration { return time.Duration(s.LimitMS) * time.Millisecond }

// Refusal is one reason against an operation.
type Refusal struct {
	Code   string `json:"code"`
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"`
	// Force is true where a person may override it.
	Force bool `json:"can_be_forced,omitempty"`
}

// RefusedError is why there is no plan.
type RefusedError struct {
	Kind     Kind      `json:"kind"`
	Refusals []Refusal `json:"refusals"`
}

func (e *RefusedError) Error() string {
	parts := make([]string, len(e.Refusals))
	for i, r := range e.Refusals {
		parts[i] = r.Text
		if r.Remedy != "" {
			parts[i] += " (" + r.Remedy + ")"
		}
	}
	return fmt.Sprintf("%s refused: %s", e.Kind, strings.Join(parts, "; "))
}

// checks collects refusals; forced ones become overrides.
type checks struct {
	kind      Kind
	force     bool
	refusals  []Refusal
	overrides []string
	// lossy is set where a person has chosen a server though others have more.
	lossy bool
	// despite is set there too, and where these others do not replicate from the primary.
	despite bool
}

func (k *checks) refuse(code, remedy, format string, args ...any) {
	k.refusals = append(k.refusals, Refusal{Code: code, Text: fmt.Sprintf(format, args...), Remedy: remedy})
}

// doubt is a refusal that force overrides.
func (k *checks) doubt(code, remedy, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if k.force {
		k.overrides = append(k.overrides, text)
		k.lossy = k.lossy || slices.Contains([]string{"behind", "diverged", "replica_ahead", "replica_ahead_down", "thrown_away"}, code)
		k.despite = k.despite || k.lossy || slices.Contains([]string{"elsewhere_ahead", codeAcknowledgerDown, codeRelayLogLost}, code)
		return
	}
	k.refusals = append(k.refusals, Refusal{Code: code, Text: text, Remedy: remedy, Force: true})
}

// rebuilding refuses what needs the data of a server that has none that can be used.
func (k *checks) rebuilding(s topology.Server) {
	k.refuse("rebuilding", "wait until it has finished, or restart it: lockstepctl call rebuild "+s.Name, "%s: %s", s.Name, s.Rebuilding)
}

func (k *checks) err() error {
	if len(k.refusals) == 0 {
		return nil
	}
	return &RefusedError{Kind: k.kind, Refusals: k.refusals}
}

// Movement says what an operation does to which servers, as in "switchover from s1 to
// s2", "rejoin of s1" or "rebuild of s3 from s2".
func Movement(kind Kind, from, to string) string {
	origin := ""
	if from != "" {
		origin = " from " + from
	}
	switch kind {
	case Rejoin, Rebuild:
		return string(kind) + " of " + to + origin
	case Relocate:
		return "relocation of " + to + " below " + from
	case Failover, Switchover, ResetReplication:
	}
	return string(kind) + origin + " to " + to
}

// String is the plan as a person reads it.
func (p Plan) String() string {
	var b strings.Builder
	b.WriteString(Movement(p.Kind, p.From, p.To) + "\n")
	if p.Reason != "" {
		fmt.Fprintf(&b, "  %s\n", p.Reason)
	}
	for _, o := range p.Overrides {
		fmt.Fprintf(&b, "  overridden: %s\n", o)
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
