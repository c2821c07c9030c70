// Package events tells a program what happens to the cluster of its monitor: [Follow] delivers each [Event].
// These are the events that lockstepd passes to its hooks.
//
// The package links nothing beyond what the monitor does. For hooks, service discovery and proxies, see
// [github.com/lockstep-ha/lockstep/monitor/publish].
//
// # Events that are held back
//
// Some events wait while work explains them. If the condition is still there afterwards, the event is raised then. Otherwise
// neither the event nor its opposite is raised. These are the waits:
//
//   - server_down, replica_down and replica_overdue wait while an operation repairs, moves or rebuilds the server, during its
//     maintenance, and for up to 5 s after that maintenance.
//   - replication_stopped and fault_raised for one server wait for the same time. With the timing that init writes, they also wait
//     for 11 s after that work or after the server has returned.
//   - replication_stopped and fault_raised for all servers wait during a switchover, a failover or a change of the primary monitor,
//     and 5 s more. The event outage ends that wait.
//   - replication_stopped and fault_raised for a replica with errant transactions or an SQL error wait for 30 s, in which the
//     monitor may repair a MySQL replica.
//   - fault_raised for not_replicating waits for 30 s, and while not_joined reports threads that were stopped without an error.
//   - fault_cleared waits while the server is down or in an announced restart.
//   - During an announced restart, replica_overdue, replication_stopped and fault_raised wait for that server, unless it is still
//     the primary. Other faults must last 30 s.
//   - failover_done and failover_failed wait for the next probes, which show whether another failover is possible.
//   - A switchover that the stop hook repeats raises switchover_failed only for its last attempt, up to 30 s later.
//
// Work on a server does not hold back the faults rebuild_unfinished, not_healed, writable_beside_primary, fence_failed,
// forged_server_lock and forged_primary_lock. The retry of a failed rejoin does not extend the wait.
package events

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// Names of events. Those of operations are the kind, with _started, _done or _failed.
const (
	Alarm              = "alarm"             // the cluster needs an operator; repeated if it gets worse, and daily
	AllClear           = "all_clear"         // the cluster is healthy again
	PrimaryFound       = "primary_found"     // a primary is offered where none was, the same as before or the first
	PrimaryChanged     = "primary_changed"   // another server than before is offered
	PrimaryLost        = "primary_lost"      // no primary is offered any more
	PrimaryFailed      = "primary_failed"    // the primary takes no writes, and that counts towards a failover
	PrimaryRecovered   = "primary_recovered" // it takes writes again, or another one does
	Outage             = "outage"            // there is no working primary, and no switchover or failover has ended that in time
	OutageEnded        = "outage_ended"      // there is a working primary again
	MajorityGained     = "majority_gained"
	MajorityLost       = "majority_lost"
	MonitorSettled     = "monitor_settled" // the primary monitor may operate
	ServerUp           = "server_up"
	ServerDown         = "server_down"
	ReplicaDown        = "replica_down"     // ServerDown of any server but the primary
	ReplicaOverdue     = "replica_overdue"  // any server but the current primary has stayed down beyond its grace
	ReplicaReturned    = "replica_returned" // a server runs steadily again after ReplicaDown or ReplicaOverdue
	ReplicaLagging     = "replica_lagging"
	ReplicaCaughtUp    = "replica_caught_up"
	ReplicationStopped = "replication_stopped"
	ReplicationRuns    = "replication_runs"
	MaintenanceSet     = "maintenance_set"
	MaintenanceCleared = "maintenance_cleared"
	DrainSet           = "drain_set"
	DrainCleared       = "drain_cleared"
	FaultRaised        = "fault_raised"
	FaultCleared       = "fault_cleared"
	Paused             = "paused" // automatic operations are off by a person's word
	Resumed            = "resumed"
	FailoverBlocked    = "failover_blocked" // the last failover blocks another one
	FailoverUnblocked  = "failover_unblocked"
)

// Names returns all names of events, sorted.
func Names() []string {
	out := []string{PrimaryFound, PrimaryChanged, PrimaryLost, PrimaryFailed, PrimaryRecovered, MajorityGained, MajorityLost,
		MonitorSettled, ServerUp, ServerDown, ReplicaLagging, ReplicaCaughtUp, ReplicationStopped, ReplicationRuns, MaintenanceSet,
		MaintenanceCleared, DrainSet, DrainCleared, FaultRaised, FaultCleared, Paused, Resumed, FailoverBlocked, FailoverUnblocked,
		Outage, OutageEnded, ReplicaDown, ReplicaOverdue, ReplicaReturned, Alarm, AllClear}
	for _, kind := range []string{"failover", "switchover", "rejoin", "reset_replication", "rebuild", "flashback", "relocate", "restart"} {
		out = append(out, kind+"_started", kind+"_done", kind+"_failed")
	}
	slices.Sort(out)
	return out
}

// Event is something that has happened to a cluster, as one monitor sees it. Its
// JSON form is what hooks get.
type Event struct {
	// ID is unique; a webhook that is sent again has the same.
	ID string `json:"id"`
	// Name is one of Names.
	Name    string    `json:"event"`
	Cluster string    `json:"cluster"`
	Time    time.Time `json:"time"`
	// Monitor is the name of the monitor that tells; PrimaryMonitor is true where it
	// is the primary monitor.
	Monitor        string `json:"monitor"`
	PrimaryMonitor bool   `json:"primary_monitor"`
	// Server is the server that the event is about, "" for the cluster.
	Server        string `json:"server"`
	ServerAddress string `json:"server_address"`
	// From and To are the former and the new primary, or what an operation moves.
	From        string `json:"from"`
	FromAddress string `json:"from_address"`
	To          string `json:"to"`
	ToAddress   string `json:"to_address"`
	// Operation is the id of an operation, Outcome how it ended.
	Operation string `json:"operation,omitempty"`
	Outcome   string `json:"outcome,omitempty"`
	// Code is that of a fault, or of the cause of an alarm. In ReplicaReturned, it is ReplicaDown if the server was not overdue.
	Code   string `json:"code,omitempty"`
	Reason string `json:"reason"`
	// Summary says briefly what has happened, in Alarm, AllClear and failover_done. Like Reason, it can contain any text from a server.
	// Package publish shortens it to LOCKSTEP_SUMMARY.
	Summary string `json:"-"`
	// Primary is the primary that is offered after the event, nil for none.
	Primary *view.Endpoint `json:"primary"`
	// Missed is how many events before this one were dropped, since the hook was too
	// slow for them.
	Missed int `json:"missed"`
}
