package operation

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

// PlanReset plans to throw away the binary logs and replication settings of all
// servers and to start replication anew from one of them. Data is not compared:
// servers whose data differ go on to differ. What running replicas have yet to apply is waited for.
// The error is a *RefusedError.
func PlanReset(c Cluster, p Policy, r Request) (Plan, error) {
	pl := newPlanner(c, p)
	k := &checks{kind: ResetReplication, force: r.Force}
	pl.needAccount(k)
	i := c.Primary
	if r.To != "" {
		if i = c.Index(r.To); i < 0 {
			k.refuse("no_such_server", "", "there is no server %q", r.To)
		}
	}
	if i < 0 {
		k.refuse("no_primary", "name the server that is to be the primary", "no server is named, and there is no primary")
		return Plan{}, k.err()
	}
	to := c.Servers[i]
	if !answers(to) {
		k.refuse("target_down", "", "%s does not answer: %s", to.Name, to.Why())
	}
	ref := to // who has all, as far as is known
	if c.Primary >= 0 && c.Servers[c.Primary].Up() {
		ref = c.Servers[c.Primary]
	}
	for _, s := range c.Servers {
		pl.checkReset(k, s, to, ref)
	}
	if err := k.err(); err != nil {
		return Plan{}, err
	}
	plan := Plan{Kind: ResetReplication, To: to.Name, Overrides: k.overrides, Reason: "all binary logs and GTID positions are deleted"}
	if c.Primary >= 0 && c.Primary != i {
		plan.From = c.Servers[c.Primary].Name
	}
	plan.Steps = pl.quiesce(plan, ref, r.Force)
	for _, s := range c.Servers {
		if s.SameAs != "" || !answers(s) {
			continue
		}
		plan.Steps = append(plan.Steps, pl.forgetHistory(s))
	}
	var start []string
	if from := c.Primary; from >= 0 && !p.LeaveSemiSync && c.Servers[from].SemiSync.PrimaryOn {
		start = dialect.Of(to).SemiSyncLike(c.Servers[from].SemiSync)
	}
	st := step("open", to.Name, statementLimit, to.Name+" accepts writes", append(start, dialect.Of(to).SetWritable())...)
	st.turn, st.speaks = true, dialect.Of(to)
	st.seen = func(s topology.Server) bool { return s.ReadOnly == topology.No }
	plan.Steps = append(plan.Steps, st)
	if lane := pl.afterPromotion(to, len(start) > 0); len(lane) > 0 {
		plan.Then = append(plan.Then, lane)
	}
	for j, s := range c.Servers {
		if j == i || s.SameAs != "" || !answers(s) {
			continue
		}
		lane, err := pl.repoint(j, "", to, false)
		if err != nil {
			return Plan{}, fmt.Errorf("plan reset-replication: %w", err)
		}
		plan.Then = append(plan.Then, append(lane, pl.afterDemotion(s)...))
	}
	return plan, nil
}

// checkReset refuses a reset after which the data of s would differ from that of the new primary. ref has all transactions.
func (pl planner) checkReset(k *checks, s, to, ref topology.Server) {
	switch {
	case s.Rebuilding != "":
		k.rebuilding(s)
	case s.SameAs != "" || s.Name == to.Name:
	case !answers(s):
		k.doubt("server_down", "bring it back, or override and rebuild it", "%s does not answer and would keep its old history", s.Name)
	case !covers(to, s.CurrentPos) && !s.CurrentPos.IsEmpty():
		k.doubt("data_differ", "compare the data", "%s has applied %s, and %s only %s", s.Name, s.CurrentPos, to.Name, to.CurrentPos)
	case isDelayed(s):
		k.doubt("delayed", "set its MASTER_DELAY to 0 and let it catch up, or override and rebuild it", "%s is a delayed replica: it would lack what it has yet to apply", s.Name)
	case slices.ContainsFunc(s.Replication, func(l topology.Replication) bool {
		return time.Duration(l.Seconds)*time.Second > pl.p.SwitchoverTimeout
	}):
		k.doubt("lagging", "wait until it has caught up, or override and rebuild it", "%s is more than switchover_timeout (%v) behind", s.Name, pl.p.SwitchoverTimeout)
	case s.Name != ref.Name && !slices.ContainsFunc(s.Replication, topology.Replication.Running) && !covers(s, ref.CurrentPos):
		k.doubt("data_differ", "start its replication and let it catch up, or override and compare the data", "%s does not replicate, and has applied only %s of %s", s.Name, s.CurrentPos, ref.CurrentPos)
	}
}

func isDelayed(s topology.Server) bool {
	return slices.ContainsFunc(s.Replication, func(l topology.Replication) bool { return l.Delay > 0 })
}

// quiesce sets every server read-only, and waits until the running replicas have all that ref has.
func (pl planner) quiesce(plan Plan, ref topology.Server, force bool) (steps []Step) {
	c := pl.c
	for _, s := range c.Servers {
		if s.SameAs != "" || !answers(s) || s.Sealed() {
			continue
		}
		ro := readOnlyStep(c, s)
		ro.seen = topology.Server.Sealed
		if s.Name == plan.To || s.Name == plan.From {
			ro.undo = dialect.Of(s).SetWritable()
			ro.Undo = ro.undo
		}
		steps = append(steps, ro)
	}
	for _, s := range c.Servers {
		applies := s.Up() && !isDelayed(s) && slices.ContainsFunc(s.Replication, topology.Replication.Running)
		if !applies || s.SameAs != "" || s.Name == ref.Name || !ref.Up() {
			continue
		}
		wait := waitStep("catch up", s.Name, "it has applied all that "+ref.Name+" has logged", pl.p.SwitchoverTimeout, s.Name+" lacks nothing that "+ref.Name+" has", caughtUp(s.Name, ref.Name))
		wait.soft = force
		steps = append(steps, wait)
	}
	return steps
}

func (pl planner) forgetHistory(s topology.Server) Step {
	statements, d := pl.demotedSemiSync(s), dialect.Of(s)
	for _, link := range s.Replication {
		statements = append(statements, d.StopReplica(link.Name), d.ForgetSource(link.Name))
	}
	statements = append(statements, d.ForgetHistory()...)
	forget := step("forget history", s.Name, resetLimit, s.Name+" has no binary log and no position", statements...)
	forget.stops = true
	forget.aside = true // with many binary logs RESET MASTER takes its time
	forget.seen = func(s topology.Server) bool {
		return s.BinlogState.IsEmpty() && s.SlavePos.IsEmpty() && len(s.Replication) == 0
	}
	return forget
}

// answers reports whether a server can be told to begin anew: one that lacks
// transactions can, as an operation that was cut short leaves it.
func answers(s topology.Server) bool { return s.Up() || s.Evidence == topology.Outdated }
