// Package publish tells others what happens to a cluster: it gives the events
// of a monitor to hooks (commands and webhooks); it writes
// the primary to service discovery (Consul, etcd, ZooKeeper), and leads HAProxy and
// ProxySQL to it.
//
// The package is meant for programs that run their own monitors: [Follow] delivers each [Event],
// [NewHooks] runs hooks, [Register] writes to a [Store], [Enlist] to a [ConsulService], and [Drive]
// updates a [Proxy].
//
// The package links the clients of Consul, etcd and ZooKeeper, and its dependencies register routes under /debug on
// http.DefaultServeMux. A program that only follows events imports [events] instead.
//
// Nothing here holds up a monitor: views are read when they are wanted, queues are
// bounded, and what cannot be delivered is counted and logged. What is published is
// what the view says; where it offers no primary, none is published.
//
// # ProxySQL
//
// [Drive] gives each server a status in both hostgroups:
//
//   - In the writer hostgroup, the primary is ONLINE. Just before a switchover it is OFFLINE_SOFT, so that new statements wait
//     while transactions finish.
//   - In the reader hostgroup, a healthy replica is ONLINE, and a lagging or drained one is OFFLINE_SOFT. The primary is ONLINE
//     if no replica is, and otherwise OFFLINE_SOFT.
//   - A reader that enters maintenance, or that a switchover demotes or repoints, is OFFLINE_SOFT for 3 s. Each server that is
//     online when Drive starts or ends is OFFLINE_SOFT for up to that time.
//   - Every other server is OFFLINE_HARD, and all servers are once Drive has returned.
//
// Drive also checks every 10 s for settings with which ProxySQL would repeat a write or kill a commit.
package publish

import (
	"context"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/monitor/events"
)

// Event is something that has happened to a cluster. Its JSON form is what hooks get.
type Event = events.Event

// Source is a monitor.
type Source = events.Source

// Deriver finds the events between successive views of one monitor.
type Deriver = events.Deriver

// Names of events, which package [events] explains.
const (
	PrimaryFound       = events.PrimaryFound
	PrimaryChanged     = events.PrimaryChanged
	PrimaryLost        = events.PrimaryLost
	PrimaryFailed      = events.PrimaryFailed
	PrimaryRecovered   = events.PrimaryRecovered
	Outage             = events.Outage
	OutageEnded        = events.OutageEnded
	MajorityGained     = events.MajorityGained
	MajorityLost       = events.MajorityLost
	MonitorSettled     = events.MonitorSettled
	ServerUp           = events.ServerUp
	ServerDown         = events.ServerDown
	ReplicaDown        = events.ReplicaDown
	ReplicaOverdue     = events.ReplicaOverdue
	ReplicaReturned    = events.ReplicaReturned
	ReplicaLagging     = events.ReplicaLagging
	ReplicaCaughtUp    = events.ReplicaCaughtUp
	ReplicationStopped = events.ReplicationStopped
	ReplicationRuns    = events.ReplicationRuns
	MaintenanceSet     = events.MaintenanceSet
	MaintenanceCleared = events.MaintenanceCleared
	DrainSet           = events.DrainSet
	DrainCleared       = events.DrainCleared
	FaultRaised        = events.FaultRaised
	FaultCleared       = events.FaultCleared
	Paused             = events.Paused
	Resumed            = events.Resumed
	FailoverBlocked    = events.FailoverBlocked
	FailoverUnblocked  = events.FailoverUnblocked
)

// Names returns all names of events, sorted.
func Names() []string { return events.Names() }

// Follow is [events.Follow], and also logs each event.
func Follow(ctx context.Context, src Source, log zerolog.Logger, fn func(Event)) {
	events.Follow(ctx, src, func(e Event) {
		logEvent(log, e)
		fn(e)
	})
}
