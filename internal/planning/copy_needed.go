package planning

import (
	"fmt"
	"math"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// A rebuild waits this long for the cluster to manage without the target, because a copy may have taken hours.
const (
	needPatience = time.Minute
	// hangPatience applies while commits hang or the primary is down.
	hangPatience = 10 * time.Second
	// failoverPatience applies if the failover needs the target. It only outlasts a failed probe.
	failoverPatience = time.Second
)

// need is a reason not to delete the data of a server; the zero value for none.
type need struct {
	why string
	// patience is how long the rebuild waits for the reason to pass.
	patience time.Duration
	// urgent ends a rebuild even before its copy is ready.
	urgent bool
}

// stake is what the cluster may lose with the target of a rebuild.
type stake struct {
	// vote is false if the rebuild cannot cost a vote.
	vote bool
	// replica is true for a sound replica, which can acknowledge or be promoted if the rebuild gives it back.
	replica bool
	// intact is false if an earlier attempt has begun to replace the data.
	intact bool
	// rule says which other replicas the monitor would make acknowledge.
	rule acks.Rule
}

// replaceable says why the data of a server must not be deleted now.
func replaceable(c Cluster, target string, at stake) need {
	const noPrimary = "there is no primary: the data may still be needed and is not deleted"
	i := c.Index(target)
	switch behind := c.Graph.Replicas(i, true); {
	case i == c.Primary:
		return need{why: target + " is the primary now"}
	case at.intact && c.lostPrimary(i):
		if c.aheadOfReplicas(i) {
			return need{why: "the primary is down, and the failover needs " + target, patience: failoverPatience, urgent: true}
		}
		return need{why: noPrimary, patience: hangPatience, urgent: true}
	case !c.hasWritablePrimary() && at.replica:
		return need{why: noPrimary, patience: needPatience, urgent: true}
	case !c.hasWritablePrimary():
		return need{why: noPrimary, patience: math.MaxInt64}
	case len(behind) > 0:
		return need{why: c.Servers[behind[0]].Name + " replicates from " + target}
	case at.replica && c.Servers[i].Up() && c.needsAcknowledger(i, at.rule) != "":
		if c.receives(i) {
			return need{why: c.needsAcknowledger(i, at.rule), patience: needPatience}
		}
		return need{why: c.needsAcknowledger(i, at.rule), patience: hangPatience, urgent: true}
	case at.vote && c.NeedsVote != nil:
		return need{why: c.NeedsVote(i), patience: needPatience}
	}
	return need{}
}

// lostPrimary reports whether server i is a running replica of a primary that is down.
func (c Cluster) lostPrimary(i int) bool {
	return c.Primary >= 0 && !c.Servers[c.Primary].Up() && c.Servers[i].Up() && c.linkFrom(i, c.Primary) != nil
}

// aheadOfReplicas reports whether no other running replica has received all that server i has.
func (c Cluster) aheadOfReplicas(i int) bool {
	facts := c.Facts()
	for j := range c.Servers {
		if j != i && c.Servers[j].Up() && c.linkFrom(j, c.Primary) != nil && !facts.Outruns(i, j) {
			return false
		}
	}
	return true
}

// needsAcknowledger says why commits would hang without server i; "" if they would not.
func (c Cluster) needsAcknowledger(i int, rule acks.Rule) string {
	primary, name := &c.Servers[c.Primary], c.Servers[i].Name
	left := acks.Without(name, rule.Standings(c.Servers, c.Graph, c.Primary), primary.SemiSync.Acknowledgements())
	if !primary.SemiSync.Blocks() || left.Suffices() || c.mayGoAlone() {
		return ""
	}
	return fmt.Sprintf("%s is needed to acknowledge the commits of %s, which has too few other semi-sync replicas in service",
		name, primary.Name)
}

func (c Cluster) receives(i int) bool {
	link := c.linkFrom(i, c.Primary)
	return link != nil && link.IO == "Yes" && c.Servers[i].Up()
}

// stake is judged when the rebuild is planned. A dump leaves the server running, so it may always finish what was begun.
func (x *rebuildPlanner) stake() stake {
	replaced, link := x.f.Begun.replacedData(), x.c.linkFrom(x.i, x.c.Primary)
	return stake{
		intact:  !replaced,
		rule:    x.p.Acknowledgers(x.c.Servers),
		vote:    !replaced || x.method != operation.ByDump,
		replica: !replaced && x.t.Up() && link != nil && link.Running() && evidence.MayServe(&x.t, &x.primary, evidence.Copy).OK(),
	}
}
