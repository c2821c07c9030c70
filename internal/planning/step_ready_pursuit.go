package planning

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// A readiness step outlasts its limit while the target gains on the primary, up to a deadline. The monitor repairs nothing meanwhile,
// and the plan ages. So the wait ends as soon as the cluster needs attention, and the switchover is checked again before it goes on.

const (
	// attendEvery is how often such a wait asks whether the cluster needs attention.
	attendEvery = 2 * time.Second
	// pursuitDeadline counts from the start of the switchover. It leaves the other steps a minute of lockstepctl's default --wait-timeout.
	pursuitDeadline = 4 * time.Minute
	// forecastAfter is for how long the target's pace is measured before it is held against the deadline.
	forecastAfter = 20 * time.Second
)

// pursuitPlan is what the planner has assumed, and the steps to repeat after a long wait.
type pursuitPlan struct {
	roles    []serverRole
	workload workload.Workload
	again    []Step
}

// pursuit is the state of the wait.
type pursuit struct {
	// gaps are the last three samples, half a limit apart.
	gaps                  []replicationGap
	sampledAt, attendedAt time.Duration
	// extendedAt is when the step outlasted its limit, with the gap extendedWith; zero before that.
	extendedAt   time.Duration
	extendedWith replicationGap
}

// inTime reports whether the target may still catch up in the time that is left.
func (p *pursuit) inTime(gap replicationGap, now, left time.Duration) bool {
	measured := now - p.extendedAt
	return left > 0 && (p.extendedAt == 0 || measured < forecastAfter || gap.closesWithin(left, p.extendedWith, measured))
}

// gains takes in the current gap, and compares the newest sample with the two before it.
func (p *pursuit) gains(gap replicationGap, now, limit time.Duration, late bool) bool {
	if len(p.gaps) == 0 || now-p.sampledAt >= limit/2 || late && len(p.gaps) < 3 {
		p.gaps, p.sampledAt = append(p.gaps[max(len(p.gaps)-2, 0):], gap), now
	}
	return slices.ContainsFunc(p.gaps, p.gaps[len(p.gaps)-1].below)
}

func (r readiness) gap(c Cluster) replicationGap {
	from, to := c.Index(r.from), c.Index(r.to)
	gap := replicationGap{transactions: gtid.Backlog(c.Servers[from].BinlogPos, c.Servers[to].CurrentPos)}
	if link := c.linkFrom(to, from); link != nil && link.SecondsBehind == topology.Yes {
		gap.seconds = link.Seconds
	}
	return gap
}

// pursue amends the result of a round.
func (r readiness) pursue(x *execution, res result) result {
	p, now := &x.lane.attempt.pursuit, x.s.Now()
	switch {
	case res.status == completed && p.extendedAt != 0:
		return r.resume(x)
	case res.status != waiting:
		return res
	}
	gap := r.gap(x.c)
	gains, inTime := p.gains(gap, now, x.step.limit(), x.late), p.inTime(gap, now, x.run.journal.startedAt+pursuitDeadline-now)
	switch {
	case !x.late, (!gains || !inTime) && x.lane.attempt.round.longWrite:
		return res
	case !gains:
		return decline(r.to + " is not catching up: " + res.detail)
	case !inTime:
		return decline(fmt.Sprintf("%s cannot catch up within %.0f minutes: %s", r.to, pursuitDeadline.Minutes(), res.detail))
	case now-p.attendedAt >= attendEvery:
		p.attendedAt = now
		if why := r.attend(x); why != "" {
			return abort(why)
		}
	}
	if p.extendedAt == 0 {
		p.extendedAt, p.extendedWith = now, gap
	}
	x.run.drain = presence.NoDrain // the announcement has all monitors poll fast, and silences their alarms
	return result{status: busy, detail: fmt.Sprintf("%s is catching up, and has %d transactions left", r.to, gap.transactions)}
}

// attend says why the wait must end; "" if it may go on.
func (r readiness) attend(x *execution) string {
	for _, role := range rolesOf(x.c) {
		if !slices.Contains(r.pursuit.roles, role) {
			return "the state of " + role.name + " has changed while " + r.to + " was catching up, so repeat the switchover"
		}
	}
	primary, _ := x.c.server(r.from)
	running, _ := runningClients(x.ctx, x.s, primary)
	if c, _ := workload.Longest(running, workload.Unconfirmed); c.Running >= attendEvery {
		return "commits on " + r.from + " wait for a semi-sync acknowledgement"
	}
	return ""
}

// resume goes on after a long wait, unless a switchover would now be refused.
func (r readiness) resume(x *execution) result {
	if why := r.attend(x); why != "" {
		return abort(why)
	}
	c, ask := x.c, x.asker(r.from)
	c.Servers, c.Workload = slices.Clone(c.Servers), r.pursuit.workload
	primary := &c.Servers[c.Index(r.from)]
	c.Workload.Inspect(primary.Flavor, false, ask)
	if primary.Flavor == topology.MySQL {
		holders := ask(dialect.Of(*primary).WriteLock()).Tables
		primary.Locked = len(holders) > 0 && len(holders[0].Rows) > 0
	}
	if _, err := PlanSwitchover(c, x.run.p, Request{Kind: operation.Switchover, To: r.to}); err != nil {
		return abort(r.to + " has caught up, but the cluster has changed meanwhile: " + err.Error())
	}
	x.run.replaceRest(slices.Concat(ruleOutBackup(&c.Workload, r.from, x.run.p), r.pursuit.again, x.lane.steps[x.lane.next+1:]))
	return done("")
}

// serverRole is the part of a server's state on which a plan and the repairs depend.
type serverRole struct {
	name                              string
	up, writable, receives, broken    bool
	awaitsAcks, acknowledges, lowDisk bool
}

func rolesOf(c Cluster) (roles []serverRole) {
	for i := range c.Servers {
		s := &c.Servers[i]
		role := serverRole{name: s.Name, up: s.Up(), writable: s.Writable(), lowDisk: s.LowDisk != ""}
		role.awaitsAcks, role.acknowledges = s.SemiSync.PrimaryOn, s.SemiSync.ReplicaOn
		if link := c.linkFrom(i, c.Primary); link != nil {
			role.receives, role.broken = link.IO == "Yes", link.SQLError != ""
		}
		roles = append(roles, role)
	}
	return roles
}
