package acks

import (
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

// Standing has the facts about a direct replica of the primary that decide whether commits can rely on it.
type Standing struct {
	Name string
	// Acknowledges is true if the replica does so now, and Enabled if it would go on after a reconnection.
	Acknowledges, Enabled bool
	// Enlistable is true if the monitor makes the replica acknowledge as soon as commits need it.
	Enlistable bool
	// OutOfService is true during maintenance or a rebuild, which can stop the replica at any moment.
	OutOfService bool
}

// Standings describes the replicas that receive from the primary.
func (r Rule) Standings(servers []topology.Server, g topology.Graph, primary int) (replicas []Standing) {
	for _, c := range receiving(servers, g, primary) {
		s := &servers[c.Index]
		admitted := r.StandIn || !r.Bars(&servers[primary], s)
		replicas = append(replicas, Standing{
			Name: s.Name, Acknowledges: c.Acknowledges, Enabled: s.SemiSync.ReplicaOn,
			Enlistable: r.CrossSite && admitted && !c.Fixed, OutOfService: s.Maintenance || s.Rebuilding != "",
		})
	}
	return replicas
}

// Remainder is what commits have left without one replica.
type Remainder struct {
	// Needed is how many acknowledgements each commit waits for.
	Needed int
	// Acknowledging and Enlistable count the other replicas that give one, and those that the monitor would add.
	Acknowledging, Enlistable int
}

// Without answers whether commits can spare a replica. Every command that takes a replica away asks it. An acknowledger
// that may soon stop is no substitute, but it counts if the replica that leaves contributes nothing.
func Without(name string, replicas []Standing, needed int) Remainder {
	left := Remainder{Needed: needed}
	contributes := slices.ContainsFunc(replicas, func(s Standing) bool { return s.Name == name && (s.Acknowledges || s.Enlistable) })
	for _, s := range replicas {
		lasts := s.Enabled && !s.OutOfService
		switch {
		case s.Name == name:
		case s.Acknowledges && (lasts || !contributes):
			left.Acknowledging++
		case s.Enlistable && !s.Acknowledges:
			left.Enlistable++
		}
	}
	return left
}

// Seamless reports whether commits would not notice the loss.
func (r Remainder) Seamless() bool { return r.Acknowledging >= r.Needed }

// Suffices reports whether commits would go on, if need be after a pause in which the monitor enlists other replicas.
func (r Remainder) Suffices() bool { return r.Acknowledging+r.Enlistable >= r.Needed }
