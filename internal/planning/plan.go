package planning

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Request is what an operator, or the monitor itself, asks for.
type Request struct {
	Kind operation.Kind
	// To names the new primary of a failover, switchover or reset-replication, or
	// the server that is to rejoin; "" lets the planner choose.
	To string
	// Force overrides refusals that allow it.
	Force bool
	// From is the server whose data a rebuild copies; "" lets the planner choose. A switchover with From is for a
	// primary that is about to stop, and kills the backups, long writes and schema changes that are in its way.
	From string
	// Login replaces the policy's RebuildUser in a rebuild.
	Login *operation.Login
	// NotBefore is the instant before which a failover must not promote; what can be
	// taken back is done before.
	NotBefore time.Duration
	// Revoke fences the primary by taking its replicas away, instead of waiting until NotBefore: see Verdict.Revocable.
	Revoke bool
	// Automatic is true for what the monitor starts by itself.
	Automatic bool
	// RequestedBy is who asked, for the record.
	RequestedBy string
}

// Plan is an operation that has not been run. A plan that was made from one observation is run on later ones: each step
// looks again. [operation.Plan] describes the fields that operators see.
type Plan struct {
	Kind             operation.Kind
	From, To         string
	Reason           string
	Overrides, Notes []string
	Lossy, Revokes   bool
	Steps            []Step
	Then             [][]Step

	// SalvageFile and Salvaged are those of the record, if the transactions were saved before the run.
	SalvageFile string
	Salvaged    int
	// Replicated is how far a replica had applied the binary log of From when a failover was planned.
	Replicated topology.LogPosition
	// intent is what a monitor stores before the promotion; the zero value for a plan without one.
	intent reconcile.Intent
	// last is the step endPools, or empty. It runs after all other lanes, so that it delays none of them.
	last []Step
	// forced is what the Request said.
	forced bool
	// diverged is true for a rebuild that was forced although only its target has some transactions, and the primary refuses it for them.
	diverged bool
	// vacates is true for a switchover from a primary that is about to stop.
	vacates bool
	// begun is how far an earlier rebuild of the target got.
	begun operation.Phase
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
