package planning

import (
	"context"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/topology"
)

// AloneTask is what a step does with the row "alone", which names the only server that may confirm commits without an acknowledgement.
type AloneTask uint8

// The tasks.
const (
	// ConfirmAlone reads the row afresh, and fails if it names another server than the successor.
	ConfirmAlone AloneTask = iota
	// ClaimAlone also makes the row name the successor, and SeizeAlone does so for a forced failover.
	ClaimAlone
	SeizeAlone
	// GiveAlone copies the primary's claim to a server that is about to replicate.
	GiveAlone
)

// aloneKeeper is the Servers of a monitor that stores the row.
type aloneKeeper interface {
	Alone(ctx context.Context, task AloneTask, server string) error
}

// aloneRow is the kind of step that carries out such a task.
type aloneRow struct {
	task AloneTask
	what string
}

func (a aloneRow) describe() (text, undo string) { return "state table: " + a.what, "" }

func (a aloneRow) poll(x *execution) result {
	if at := &x.lane.attempt; at.problem != "" && x.late {
		return abort(at.problem)
	}
	return result{status: due}
}

func (a aloneRow) send(x *execution) result {
	k, keeps := x.s.(aloneKeeper)
	if !keeps {
		return done("")
	}
	if err := k.Alone(x.ctx, a.task, x.step.Server); err != nil {
		x.lane.attempt.problem, x.lane.attempt.retryAt = err.Error(), x.s.Now()+resendPause
		return result{status: busy}
	}
	return done("")
}

// mayGoAlone reports whether the cluster is a pair in which one server may confirm commits without the other.
func (c Cluster) mayGoAlone() bool { return c.MayGoAlone && acks.Partner(c.Servers, c.Primary) >= 0 }

// leavesOut reports whether server i is not made to acknowledge, because it only votes in such a pair. If a delayed replica
// had the only copy of a commit, no failover could get that commit.
func (c Cluster) leavesOut(i int) bool {
	return c.mayGoAlone() && i != c.Primary && i != acks.Partner(c.Servers, c.Primary)
}

// refuseForRival refuses a failover without a candidate if the primary has gone on alone, and reports whether it has done so.
// Repairing the partner would not help then.
func (f *failoverPlanner) refuseForRival() bool {
	partner := acks.Partner(f.c.Servers, f.c.Primary)
	if partner < 0 || f.pl.crash != nil {
		return false
	}
	rivals := f.pl.facts().Unrivalled(partner, f.c.Alone)
	if !rivals.OK() {
		f.k.object(rivals[0].UnlessRecovered(&f.c.Servers[partner]))
	}
	return !rivals.OK()
}

// withAloneRow adds the step after which the failed primary cannot go on alone, and successor i can if alone is true.
// The step comes early, because the last check of the replicas must be followed by the promotion at once.
func (f *failoverPlanner) withAloneRow(steps []Step, i int, alone bool) []Step {
	to := f.c.Servers[i]
	if !f.c.KeepsAlone {
		return steps
	}
	var added []Step
	if claims := alone || f.r.Force && !f.pl.facts().Unrivalled(i, f.c.Alone).OK(); claims {
		f.checkWithdrawal(to.Name)
		for _, voter := range f.c.otherVoters(i) {
			if voter.Locked && !voter.Rescue.RefusesWrites { // a backup's lock would keep the row from being written
				added = append(added, killClients("kill locking sessions", voter, "no backup or other session locks "+voter.Name))
			}
		}
		claim := aloneRow{ClaimAlone, "name " + to.Name + " as the server that may confirm commits alone"}
		if f.r.Force {
			claim.task = SeizeAlone
		}
		store := newStep("store permission", to.Name, statementLimit, "only "+to.Name+" may confirm commits alone", claim)
		store.optional = f.r.Force
		added = append(added, store)
	} else if !f.r.Force {
		added = append(added, newStep("check permission", to.Name, statementLimit, "no other server may confirm commits alone",
			aloneRow{ConfirmAlone, "read which server may confirm commits alone"}))
	}
	unlocked := 0
	if release := releaseLocks(to); len(release) > 0 && len(steps) >= len(release) && steps[0].Name == release[0].Name {
		unlocked = len(release)
	}
	return slices.Insert(slices.Clone(steps), unlocked, added...)
}

// checkWithdrawal objects if the successor's claim has to replace that of a primary whose copy cannot be written.
func (f *failoverPlanner) checkWithdrawal(successor string) {
	if from := &f.from; from.Rescue.RefusesWrites && slices.Contains(f.c.Alone.Rivals(successor), from.Name) {
		f.k.doubt("rescue_mode", "restart "+from.Name+" without that option, or override",
			"%s has been allowed to confirm commits alone, and that permission cannot be withdrawn while it runs with %s",
			from.Name, from.Rescue)
	}
}

// otherVoters are the servers besides successor i that have to store its claim.
func (c Cluster) otherVoters(i int) (voters []topology.Server) {
	for j, s := range c.Servers {
		if j != i && j != c.Primary && s.Up() && s.Votes > 0 && s.SameAs == "" {
			voters = append(voters, s)
		}
	}
	return voters
}

// addAloneRow notes what would keep a failover from consulting the row, or from storing the claim of successor i.
func (f *Forecast) addAloneRow(c Cluster, i int) {
	if !c.KeepsAlone {
		return
	}
	const needed = "a failover between two servers needs the state table, and "
	servers := append(c.otherVoters(i), c.Servers[i])
	if c.StateProblem != "" && !slices.ContainsFunc(servers, func(s topology.Server) bool { return s.Locked }) {
		f.add("", topology.Fault{Code: "state_not_kept", Text: needed + c.StateProblem, Remedy: runGrants})
	}
	for _, s := range c.otherVoters(i) {
		if k := slices.IndexFunc(s.Faults, func(f topology.Fault) bool { return f.Code == "state_not_kept" }); f.Asynchronous && k >= 0 {
			f.add(s.Name, s.Faults[k])
		}
		if f.Asynchronous && s.NoSpace {
			f.add(s.Name, topology.Fault{Code: "disk_full", Text: needed + "the disk of " + s.Name + " is full",
				Remedy: "free disk space there"})
		}
		if fault := s.RescueMode(); f.Asynchronous && s.Rescue.RefusesWrites {
			fault.Text = needed + s.Name + " refuses writes (" + s.Rescue.String() + ")"
			f.add(s.Name, fault)
		}
	}
}

// giveAloneRow keeps a server that is about to replicate from being promoted without what the primary has confirmed alone.
func (c Cluster) giveAloneRow(server string) []Step {
	primary := c.Servers[c.Primary].Name
	if !c.KeepsAlone || !c.Alone.Names(primary) {
		return nil
	}
	return []Step{newStep("copy permission", server, statementLimit, server+" is not promoted before it has caught up",
		aloneRow{GiveAlone, "store that " + primary + " confirms commits alone"})}
}
