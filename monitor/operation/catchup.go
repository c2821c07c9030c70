package operation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// PreferenceWait is how long a failover waits for a preferred or same-site server to catch up before it
// promotes the most advanced one.
const PreferenceWait = 3 * time.Second

// preferenceGap is the number of transactions beyond which that is not even tried.
const preferenceGap = 10_000

// donorFor finds the replica from which server i can get all that any replica has, -1 for none. It
// tries the relay that i already follows first.
func (pl planner) donorFor(i, relay int) int {
	for _, j := range append([]int{relay}, pl.c.Graph.Replicas(pl.c.Primary, false)...) {
		if j >= 0 && j != i && pl.hasMost(j) && pl.cannotCatchUp(i, j).Code == "" {
			return j
		}
	}
	return -1
}

// cannotCatchUp says why server i cannot fetch the primary's last transactions from a replica.
func (pl planner) cannotCatchUp(i, donor int) topology.Fault {
	c := pl.c
	s, d := &c.Servers[i], &c.Servers[donor]
	if f := cmp.Or(topology.CannotRelay(c.Servers, c.Graph, c.Primary, donor), outOfOrder(d), pl.refusesReplicas(donor)); f.Code != "" {
		return f
	}
	promotable := "make " + d.Name + " eligible for promotion"
	switch link, purged := c.linkFrom(donor, c.Primary), pl.outlived(i, *d); {
	case len(s.Replication) > 1 || len(d.Replication) > 1:
		return topology.Fault{Code: "several_sources", Text: s.Name + " or " + d.Name + " has several replication channels", Remedy: promotable}
	case d.Maintenance && link.SQL != "Yes":
		return topology.Fault{Code: "maintenance", Text: "it is in maintenance with its SQL thread stopped", Remedy: "stop its IO thread too"}
	case d.Flavor == topology.MariaDB && d.Omits(link):
		return topology.Fault{Code: "filtered", Text: "its binary log lacks the GTIDs of the transactions that it filters", Remedy: promotable}
	case s.ServerID == d.ServerID:
		return topology.Fault{Code: "duplicate_server_id", Text: "it has the server_id of " + s.Name, Remedy: "give each server its own server_id"}
	case purged != "":
		return topology.Fault{Code: "purged", Text: "it has purged " + purged + ", which " + s.Name + " needs",
			Remedy: "raise binlog_expire_logs_seconds on " + d.Name}
	}
	return topology.Fault{}
}

// worthCatchingUp reports whether to spend PreferenceWait on promoting server i in place of best.
func (pl planner) worthCatchingUp(i, best int) bool {
	return pl.p.RelayLog == RelayLogWait && pl.nearlyLevel(i, best) && pl.cannotCatchUp(i, best).Code == ""
}

// nearlyLevel reports whether direct replica i is applying, and close behind another one.
func (pl planner) nearlyLevel(i, other int) bool {
	link := pl.c.linkFrom(i, pl.c.Primary)
	lagging := link.SecondsBehind == topology.Yes && link.Seconds > uint64(PreferenceWait/time.Second)
	return link.SQL == "Yes" && !lagging && gtid.Backlog(pl.c.Servers[other].CurrentPos, pl.c.Servers[i].CurrentPos) <= preferenceGap
}

// catchUp are the steps after which a successor has all that its donor has. The donor has been
// drained before, exactly as if it were to be promoted itself.
func (pl planner) catchUp(s succession, from topology.Server) ([]Step, error) {
	to, donor := pl.c.Servers[s.to], pl.c.Servers[s.donor]
	var steps []Step
	if link := pl.c.linkFrom(s.to, s.donor); link == nil || !link.Running() {
		if pl.c.linkFrom(s.to, pl.c.Primary) != nil && !s.optional {
			// Repointing discards the relay log, which would be missed if the donor failed too.
			steps = append(steps, waitStep("apply relay log", to.Name, "its relay log is fully applied", pl.p.FailoverTimeout,
				"its relay log is empty", drained(to.Name, from.Name, true)))
		}
		attach, err := pl.repointForNow(s.to, s.donor)
		if err != nil {
			return nil, err
		}
		if s.optional {
			attach.soft, attach.seen = true, nil // the next step waits for the effect, within its own limit
		}
		steps = append(steps, attach)
	}
	limit := pl.p.FailoverTimeout
	if s.optional {
		limit = PreferenceWait
	}
	return append(steps, waitStep("catch up", to.Name, "it has applied all that "+donor.Name+" has logged", limit,
		to.Name+" has all that "+donor.Name+" received from "+from.Name, levelWith(to.Name, donor.Name))), nil
}

// repointForNow points a replica with one channel to another replica before the promotion, so it can be undone.
func (pl planner) repointForNow(i, source int, first ...string) (Step, error) {
	s := pl.c.Servers[i]
	d, channel, before := dialect.Of(s), s.Replication[0].Name, pl.c.Servers[pl.c.Graph.Sources(i)[0]]
	steps, err := pl.repoint(i, channel, pl.c.Servers[source], false, first...)
	if err != nil {
		return Step{}, err
	}
	back, _, err := d.ChangeSource(pl.source(s, channel, before))
	st := steps[0]
	st.undo = strings.Join([]string{d.StopReplica(channel), back, d.StartReplica(channel)}, ";")
	st.Undo = "replicate from " + before.Name + " again"
	return st, err
}

// levelWith waits until a server replicates from a donor and has applied all that the donor has.
func levelWith(server, donor string) func(Cluster, time.Duration) (bool, string) {
	return func(c Cluster, since time.Duration) (bool, string) {
		i, j := c.Index(server), c.Index(donor)
		s, d := &c.Servers[i], &c.Servers[j]
		for _, sv := range []*topology.Server{s, d} {
			if !sv.Up() || sv.SentAt < since {
				return false, fmt.Sprintf("%s has not answered since (%s)", sv.Name, sv.Why())
			}
		}
		link := c.linkFrom(i, j)
		switch {
		case link == nil:
			return false, fmt.Sprintf("%s does not replicate from %s", server, donor)
		case !link.Running():
			return false, fmt.Sprintf("%s: IO %s, SQL %s %s", server, link.IO, link.SQL, cmp.Or(link.SQLError, link.IOError))
		case !covers(*s, d.BinlogPos) || !covers(*s, d.CurrentPos):
			return false, fmt.Sprintf("%s has applied %s of %s", server, s.CurrentPos, d.CurrentPos)
		}
		return true, ""
	}
}

// recheck repeats the last checks of drain, since replicas may have returned while the successor caught up.
func (pl planner) recheck(to, donor, from topology.Server) []Step {
	var steps []Step
	if from.SemiSync.PrimaryOn {
		steps = pl.noOtherReceives(to.Name, from)
	}
	last := pl.nobodyHasMore(donor.Name, from.Name)
	last.wait = all(rests(donor.Name, donor.Replication[0].Name), drained(donor.Name, from.Name, false), last.wait,
		pl.stillComplete(donor.Name, from.Name))
	if to.Name != donor.Name {
		last.wait = all(last.wait, levelWith(to.Name, donor.Name))
	}
	return append(steps, last)
}

// promoteThroughDonor completes a plan whose steps so far have drained the donor.
func (pl planner) promoteThroughDonor(plan Plan, k *checks, s succession, from topology.Server) (Plan, error) {
	to, donor := pl.c.Servers[s.to], pl.c.Servers[s.donor]
	steps, err := pl.catchUp(s, from)
	if err != nil {
		return Plan{}, err
	}
	if s.optional {
		fallback := Plan{Kind: Failover, From: from.Name, To: donor.Name, Steps: pl.recheck(donor, donor, from),
			Reason: fmt.Sprintf("%s did not catch up within %v", to.Name, PreferenceWait)}
		if fallback, err = pl.promote(fallback, k, s.donor, donor.Replication[0].Name, from); err != nil {
			return Plan{}, err
		}
		steps[len(steps)-1].otherwise = &fallback
	}
	plan.donor, plan.Steps = donor.Name, slices.Concat(plan.Steps, steps, pl.recheck(to, donor, from))
	return pl.promote(plan, k, s.to, to.Replication[0].Name, from)
}
