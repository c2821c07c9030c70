package replica

import (
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

// Problems is the set of reasons why a server is not a healthy replica. The zero value is a healthy one.
type Problems uint8

// The reasons.
const (
	NotReplicating Problems = 1 << iota // the primary, or a server that is down or whose replication is stopped
	Maintenance                         // also a witness
	Rebuilding
	Drained
	Lagging
	Stale   // its last answer is older than a lease
	Offline // it lets no application in
)

// Draining are the problems with which a replica gets no new connections and keeps those that it has.
const Draining = Drained | Lagging

// FromLabels returns the problems that a server's labels show, which are all but Stale.
func FromLabels(labels []string) (p Problems) {
	if !slices.Contains(labels, topology.LabelReplica) {
		p = NotReplicating
	}
	for _, l := range labels {
		p |= byLabel[l]
	}
	return p
}

var byLabel = map[string]Problems{
	topology.LabelMaintenance: Maintenance, topology.LabelRebuilding: Rebuilding,
	topology.LabelDrained: Drained, topology.LabelLagging: Lagging,
	topology.LabelWitness: Maintenance, topology.LabelOffline: Offline,
}

// Check returns all problems of a server. probeAgeMS is negative if it has never answered.
func Check(labels []string, probeAgeMS, leaseMS int64) Problems {
	p := FromLabels(labels)
	if probeAgeMS < 0 || probeAgeMS > leaseMS {
		p |= Stale
	}
	return p
}

// LagUnknown reports whether a lag is only a lower bound, without the server's own estimate. See topology.Lag.
func LagUnknown(least bool, source string) bool { return least && source == "gtid" }

// Has reports whether there is any of some problems.
func (p Problems) Has(some Problems) bool { return p&some != 0 }

// Healthy reports whether there is no problem.
func (p Problems) Healthy() bool { return p == 0 }

// HealthyExcept reports whether there is no problem other than those tolerated.
func (p Problems) HealthyExcept(tolerated Problems) bool { return p&^tolerated == 0 }
