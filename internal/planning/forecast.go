package planning

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/lockconn"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Forecast is what an automatic failover would do if the primary died now.
type Forecast struct {
	// Successor is the server that would be promoted, "" for none; Reason says why.
	Successor, Reason string
	// Rejected are the reasons against the servers that cannot be promoted, by name.
	Rejected map[string]string
	// Obstacles are why it might not end with a writable and complete primary.
	Obstacles []Obstacle
	// Crash and Hang are the expected write outages if the primary's process ends, and if it freezes or its host vanishes.
	// Each adds up the delay of the detection, the successor's backlog at the measured apply rate, the time to free blocked appliers,
	// the search of the successor's current binary log, and what depends on the Leader. lockstepctl usually finishes before it knows
	// the Leader, if it queries the servers directly.
	Crash, Hang time.Duration
	// CrashIsProven is false if a crash has to be treated like a hang.
	CrashIsProven bool
	// NoRevocation says why SilentPrimaryDelay, though set, would not apply.
	NoRevocation string
	// Asynchronous is set if semi-sync would be off on the successor: see NoAcknowledgerAsync.
	Asynchronous bool
	// NeedsLogin is set if there would be no writes before a replica has logged in as ReplicationUser.
	NeedsLogin bool
	// MayWaitFor are the replicas whose long statements would delay the failover if they alone received the last transaction.
	MayWaitFor []string
}

// Leader is what a forecast needs to know about the primary monitor.
type Leader struct {
	// RoundTrip is its distance from the replicas.
	RoundTrip time.Duration
	// BesidePrimary is set if it would be lost with the primary's host or site.
	BesidePrimary bool
	// Settling is set while its majority is too new to replace a dead primary.
	Settling bool
}

// Obstacle is a fault and the server that it is about, "" for the cluster.
type Obstacle struct {
	Server string
	topology.Fault
}

// ForecastFailover makes the decisions of Detector and PlanFailover for a primary that dies now, whichever
// replica receives its last transaction. For a primary that has failed it uses what is observed. s.Primary must be a server.
func ForecastFailover(s Sight) Forecast { return forecastWithout(s, nil) }

// forecastWithout is ForecastFailover where some servers are only assumed to be down, so that nobody need start them.
func forecastWithout(s Sight, lost []int) Forecast {
	sel := afterCrash(&s)
	assumed := sel.crash
	candidates, k := sel.candidates(), &checks{kind: operation.Failover}
	for _, i := range lost {
		candidates[i].fault.Text, candidates[i].fault.Remedy = "it is in the same site", ""
	}
	chosen := newFailover(sel.planner, Request{}, k).chooseSuccessor(candidates)
	f := Forecast{Reason: chosen.reason, Rejected: sel.rejected(candidates)}
	switch {
	case len(k.refusals) == 0:
		f.Successor = s.Servers[chosen.to].Name
		f.addOutcome(sel, candidates, chosen)
		f.addOutage(s, sel, chosen)
		if assumed != nil {
			f.addLastTransaction(sel, candidates, chosen.to)
			f.addStranded(sel, candidates, chosen.to)
		}
	case chosen.to >= 0:
		f.Reason = k.refusals[0].Text
		f.Rejected[s.Servers[chosen.to].Name] = f.Reason
	}
	if assumed != nil {
		f.addPurged(s.Cluster)
	}
	sel.needAccount(k)
	for _, r := range k.refusals {
		server := "" // during an outage, a refusal concerns the whole cluster
		if assumed != nil {
			server, r.Remedy = k.silentCause(r), beforeTheFailure(r, s.Servers[s.Primary].Name)
			if r.Code == evidence.CodeSuspended { // the primary's fault says the same
				server = s.Servers[s.Primary].Name
			}
		}
		f.add(server, topology.Fault{Code: r.Code, Text: r.Text, Remedy: r.Remedy})
	}
	return f
}

// afterCrash makes a primary that answers count as crashed, and returns the selector of its successor.
func afterCrash(s *Sight) selector {
	var assumed *evidence.Crash
	if s.Servers[s.Primary].Up() {
		s.Servers = slices.Clone(s.Servers)
		s.Servers[s.Primary].Evidence, assumed = topology.Refused, &evidence.Crash{Ahead: -1}
	}
	sel := selector{newPlanner(s.Cluster, s.Policy)}
	sel.crash = assumed
	return sel
}

// rejected is Forecast.Rejected.
func (sel selector) rejected(candidates []candidate) map[string]string {
	reasons := map[string]string{}
	for i := range candidates {
		if candidates[i].grade == ineligible && i != sel.c.Primary {
			reasons[sel.c.Servers[i].Name] = candidates[i].fault.Text
		}
	}
	return reasons
}

// ForecastSuccessor is the choice of ForecastFailover alone; successor is "" if a failover would be refused. It plans no step, so
// a program that only routes need not link the planners. For that reason it prefers no server for the paths to it.
func ForecastSuccessor(s Sight) (successor string, rejected map[string]string) {
	sel := afterCrash(&s)
	candidates, k := sel.candidates(), &checks{kind: operation.Failover}
	if chosen := newFailover(sel.planner, Request{}, k).checkSuccessor(sel.successor(candidates), candidates); len(k.refusals) == 0 {
		successor = s.Servers[chosen.to].Name
	}
	return successor, sel.rejected(candidates)
}

// beforeTheFailure is the remedy of a refusal while the primary still runs, so that the replicas can get what they lack.
func beforeTheFailure(r operation.Refusal, primary string) string {
	switch r.Code {
	case evidence.CodeRelayLogLost, evidence.CodeThrownAway, evidence.CodeSuspended, "stale":
		return "wait until the replicas have caught up with " + primary + ", and start their replication if it is stopped"
	}
	return r.Remedy
}

// ForecastSiteLoss is ForecastFailover for a primary that fails together with all servers of its site.
func ForecastSiteLoss(s Sight) Forecast {
	var lost []int
	s.Servers = slices.Clone(s.Servers)
	for i := range s.Servers {
		if i != s.Primary && s.Servers[i].Site == s.Servers[s.Primary].Site {
			s.Servers[i].Evidence = topology.TimedOut
			lost = append(lost, i)
		}
	}
	return forecastWithout(s, lost)
}

func (f *Forecast) add(server string, fault topology.Fault) {
	if fault.Code != "" && !slices.ContainsFunc(f.Obstacles, func(o Obstacle) bool { return o.Fault == fault }) {
		f.Obstacles = append(f.Obstacles, Obstacle{server, fault})
	}
}

// addOutcome notes what would be wrong with a successor.
func (f *Forecast) addOutcome(sel selector, candidates []candidate, chosen succession) {
	f.NeedsLogin = f.NeedsLogin || (chosen.donor != chosen.to && !chosen.optional)
	fault := candidates[chosen.to].fault
	to := &sel.c.Servers[chosen.to]
	if a := sel.acknowledgers(chosen.to); sel.goesAsynchronous(a, chosen.to) {
		f.Asynchronous = true
		if fault == a.shortage {
			fault = sel.toleratesMore(chosen.to)
		}
	} else if sel.semiSyncAfter(chosen.to).Blocks() {
		f.NeedsLogin = true
		f.add(to.Name, a.expectedShortage)
	}
	f.add(to.Name, fault)
	f.addAloneRow(sel.c, chosen.to)
	f.add(to.Name, to.RefusesClients())
	f.add(to.Name, sel.outOfReach(chosen.to))
	f.add(sel.c.Servers[chosen.donor].Name, sel.donorOutOfReach(chosen))
	f.addActivity(sel, chosen)
}

// addLastTransaction plans again for each replica that is worse than the successor, assuming that it
// alone has received the last transaction. An equal one would simply be promoted.
func (f *Forecast) addLastTransaction(sel selector, level []candidate, successor int) {
	c := sel.c
	for _, j := range c.Graph.Replicas(c.Primary, false) {
		if level[j].grade <= level[successor].grade || !c.Facts().Connected(j) {
			continue
		}
		sel.crash = &evidence.Crash{Ahead: j}
		candidates := sel.candidates()
		chosen := sel.successor(candidates)
		if chosen.to < 0 && candidates[j].grade < ineligible {
			chosen = succession{to: j, donor: j}
		}
		if chosen.to >= 0 {
			f.addOutcome(sel, candidates, chosen)
			continue
		}
		s, why := &c.Servers[j], sel.cannotCatchUp(successor, j)
		remedy := why.Remedy + "; or make " + s.Name + " replicate from another replica"
		if c.Servers[c.Primary].SemiSync.Weakness() == "" && sel.deadEnd(j) {
			remedy += "; or keep it from acknowledging: " + s.AcknowledgeRemedy(false)
		}
		f.add(s.Name, topology.Fault{Code: "replica_may_be_ahead", Remedy: remedy,
			Text: fmt.Sprintf("the failover is refused if only %s receives the last transaction, because it can neither be promoted nor pass that on: %s", s.Name, why.Text)})
	}
}

// addStranded covers the successor and its equals, any of which may receive the last transaction.
func (f *Forecast) addStranded(sel selector, candidates []candidate, successor int) {
	for i := range candidates {
		if candidates[i].grade <= max(candidates[successor].grade, delayed) {
			f.add(sel.c.Servers[i].Name, sel.strandedAcknowledger(i))
			f.add(sel.c.Servers[i].Name, sel.outOfReach(i))
			f.add(sel.c.Servers[i].Name, sel.c.Servers[i].RefusesClients())
		}
	}
}

// silenceLasts is how long a silent primary stays in place. takeover is set if the primary monitor is lost with it.
func (s Sight) silenceLasts(revokes, takeover bool) time.Duration {
	t := s.Timing
	expiry, delay := t.FailoverAfter(), min(s.Policy.PulsePeriod(), t.Interval/2)+max(s.Policy.SilentPrimaryDelay, t.Timeout)
	newMajority := max(t.TakeoverAfter(), t.Settle)
	switch {
	case takeover:
		expiry, delay = t.WaitTimeout+newMajority, max(delay, t.WaitTimeout)
	case s.Leader.Settling:
		expiry = newMajority
	case s.Mode != election.None:
		expiry = max(expiry, s.silentAfter())
	}
	if revokes {
		return min(expiry, delay+s.revocationTakes())
	}
	return expiry
}

func (f *Forecast) addOutage(s Sight, sel selector, chosen succession) {
	to, revokes := chosen.to, false
	if s.Policy.SilentPrimaryDelay > 0 {
		f.NoRevocation = cmp.Or(s.unrevocable(), sel.cannotRevoke(chosen.withoutPreference(s.Cluster)))
		revokes = f.NoRevocation == ""
	}
	switch f.CrashIsProven = s.forgeable() == ""; {
	case !f.CrashIsProven:
		f.Crash = s.silenceLasts(revokes, false)
	case s.Leader.Settling:
		f.Crash = max(s.Policy.DeadPrimaryDelay, s.Timing.Settle)
	default:
		f.Crash = s.Policy.DeadPrimaryDelay
	}
	stopTakes := attach.SteadyNetTimeout(&s.Servers[to], s.Servers, s.Policy.SilentPrimaryDelay)
	f.Hang = max(s.silenceLasts(revokes, s.Leader.BesidePrimary), stopTakes)
	overtakesViews := revokes || s.Mode == election.MajorityOfRunning
	if overtakesViews && s.Servers[s.Primary].SemiSync.Weakness() == "" {
		f.Hang += lockconn.ReadLease(s.Timing).Unreplaced
	}
	after := sel.freeing(to) + s.expectedCatchUp(to) + lockconn.FailoverRoundTrips*s.Leader.RoundTrip
	if settings := sel.semiSyncAfter(to); settings.WaitNoReplica && !settings.Blocks() && sel.acknowledgers(to).missing > 0 {
		after += settings.Timeout // the first commit waits until semi-sync falls back
	} else if settings.PrimaryOn && !f.Asynchronous {
		after += min(serversql.GTIDSearchTime(s.Servers[to].UnindexedBinlog), settings.Timeout)
	}
	f.Crash, f.Hang = f.Crash+after, f.Hang+after
}
