package view

import (
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

// lonePrimary is a primary that runs, while all its replicas are down.
type lonePrimary struct {
	*ServerView
	replicas []string
	// refused is set if each replica refuses connections, as a server does that has stopped. Silence can be a broken network.
	refused bool
	// complete is set if the replicas followed the primary when they last answered, had no transaction that the primary lacks, and
	// the primary has not restarted since.
	complete bool
	// blocked is set if the primary itself reports that it confirms no write. Replicas that this monitor cannot reach may still
	// acknowledge commits.
	blocked bool
	// unrivalled is set if a majority of all votes publishes the primary, so that no replica can have been promoted unseen.
	unrivalled bool
}

// findLonePrimary looks at the server that is or was last the primary.
func (v *View) findLonePrimary() (lone lonePrimary, found bool) {
	p := v.server(v.facts.Outage.Primary)
	if p == nil || p.Evidence != topology.Answered.String() || p.Source != "" || p.ReadOnly == nil {
		return lone, false
	}
	lone = lonePrimary{ServerView: p, refused: true, complete: !*p.ReadOnly}
	lone.blocked = *p.ReadOnly || p.SemiSync != nil && p.SemiSync.Lossless && v.facts.Deserted == p.Name
	lone.unrivalled = v.isPrimary(p) && v.Monitor.Majority.Mode == election.MajorityOfAll
	for _, s := range v.Servers {
		switch down := slices.Contains(s.State, topology.LabelDown); {
		case s.Name == p.Name, slices.Contains(s.State, topology.LabelWitness):
		case !down, s.outOfReach(), s.unresolved():
			return lone, false
		default:
			lone.replicas = append(lone.replicas, s.Name)
			lone.refused = lone.refused && s.Evidence == topology.Refused.String()
			lone.complete = lone.complete && s.Source == p.Name && !s.facts.BeyondSource &&
				s.facts.EverSeen && p.facts.StartedAt < s.facts.SeenAt
		}
	}
	return lone, len(lone.replicas) > 0
}

// effect does not speak for clients that bypass Lockstep, unless the server keeps those from writing too.
func (p lonePrimary) effect() string {
	if p.blocked {
		return "The primary " + p.Name + " runs, but applications cannot write to it."
	}
	return "The primary " + p.Name + " runs, but applications cannot write to it through Lockstep."
}

// data says whether the primary has all data; "" if that is not known.
func (p lonePrimary) data() string {
	switch {
	case !p.complete:
		return ""
	case p.unrivalled:
		return p.Name + " has all data."
	}
	return p.Name + " has all data, unless the network has failed and " + human.List(p.replicas, "or") + " was promoted on its other side."
}

// lacksAllReplicas reports whether the cluster has lost its majority with its replicas, and those have evidently stopped.
func (v AlarmView) lacksAllReplicas() bool {
	lone, found := v.findLonePrimary()
	return found && lone.refused && lone.blocked && v.hasFault("", CodeTooFewServers)
}
