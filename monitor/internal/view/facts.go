package view

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/marks"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/topology"
)

// Users can reach every exported field and method of a View. What only the monitor may use is therefore behind the
// functions of this package, which users cannot import.

// Facts are what a view needs beside its exported fields.
type Facts struct {
	// Deadline is the instant until which the primary may be believed, and Lease is that of the monitor's role.
	Deadline, Lease time.Duration
	// ReadLease is the instant from which requests for the primary wait; nil if they pass until the deadline.
	ReadLease *time.Duration
	// HeldFrom is ReadLease, or later if requests have not been waiting for that long.
	HeldFrom time.Duration
	// Pledged is true if the primary shows the pledge, whose name proves that the primary monitor has this monitor's timing.
	Pledged bool
	// SettledAt is when a settling monitor may act.
	SettledAt time.Duration
	// Asking is the result of View.Asking.
	Asking bool
	Outage OutageFacts
	Supply acks.Supply
	// Deserted names the primary if it reports that no semi-sync replica is connected.
	Deserted string
	// LacksRebuildMethod is set if a rebuild needs an administrator's login.
	LacksRebuildMethod bool
	// Refusal is the code of the blocker for which Operations.Next is empty.
	Refusal string
	// Received has no effect until WithReport merges it.
	Received Received
	// Leader is what the forecast has assumed about the primary monitor.
	Leader report.Leader
}

// FactsOf returns the facts of a view. Only the builder of the view may change them.
func FactsOf(v *View) *Facts { return &v.facts }

// ServerFacts are what a ServerView needs beside its exported fields.
type ServerFacts struct {
	// Barred is what the server list has against the server, such as that it is joining.
	Barred topology.Fault
	// InsteadOfRejoin is the remedy for a server that does not replicate, if its rejoin would be refused.
	InsteadOfRejoin string
	// ReachedBy names a monitor that reaches the server, which this monitor does not; "" if none is known to.
	ReachedBy string
	// FalseWitness is true for a server that is configured as a witness and has data.
	FalseWitness bool
	// Unconfirmed is that field of topology.Server.
	Unconfirmed bool
	// Stalled is true if the SQL thread has been in one transaction for topology.LongStatement.
	Stalled bool
	// Filter is the replication filter for which the server is drained.
	Filter string
	// ChangedRows is true if errant transactions of the server are known to have changed rows.
	ChangedRows bool
	// BeyondSource is true if the server does not answer, and last had transactions or unlogged rows that its source lacks.
	BeyondSource bool
	// Marks is what a passive monitor has read for its routers, beyond the labels.
	Marks marks.Verdict
	// StartedAt, SeenAt and EverSeen are those of the probe.
	StartedAt, SeenAt time.Duration
	EverSeen          bool
}

// FactsOfServer is FactsOf for a server.
func FactsOfServer(s *ServerView) *ServerFacts { return &s.facts }

// SetCommitsWait notes whether a failover has promoted a server that cannot commit yet.
func SetCommitsWait(r *RunningView, wait bool) { r.commitsWait = wait }

// OnlyIsolated reports whether the outage of a view is only this monitor's lack of a read lease. The cluster may be taking writes.
func OnlyIsolated(v *View) bool { return v.stop() == isolated }

// IsPrimary reports whether a view names a server as the primary.
func IsPrimary(v *View, s *ServerView) bool { return v.isPrimary(s) }

// Detached reports whether a server answers and should replicate, but does not.
func Detached(s *ServerView) bool { return s.detached() }

// HasFault reports whether a server has a fault with one of some codes. The server "" stands for the cluster.
func HasFault(v *View, server string, codes ...string) bool { return v.hasFault(server, codes...) }

// FaultsWith returns the faults with a code.
func FaultsWith(v *View, code string) []FaultView { return v.faultsWith(code) }

// HolderName is the name of the primary monitor; "" if that is unknown.
func HolderName(v *View) string { return v.holderName() }

// Where names the monitor that accepts commands, if that is another monitor.
func Where(v *View) string { return v.where() }
