package watch

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor/internal/advertise"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/handover"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// announce sets what the next probes say about this monitor. A passive one takes no locks: it only reads.
func (el *elector) announce(fleet *executor.Fleet, faults presence.Faults) {
	if el.Config.Quorum == election.None {
		return
	}
	var a presence.Announcement
	if !el.Config.Passive {
		a = el.Config.announcement(el.instance)
		a.Flags |= el.handover.Flags()
		a.Timing, a.Reach, a.Faults = presence.TimingOf(el.Env.Timing), el.reach.own, faults
	}
	a.List, a.FullList, a.Follows = el.List.Digest(), el.List.FullDigest(), el.Members.Follows()
	fleet.Announce(a)
}

// Discovering reports whether the next probe of a server will read a new monitor.
func Discovering(rosters []presence.Roster) bool {
	return slices.ContainsFunc(rosters, func(r presence.Roster) bool { return r.Incomplete })
}

// handOver takes this monitor's part in moving the majority to a monitor with auto_failover.
func (el *elector) handOver(ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot, began time.Duration) (again time.Duration) {
	refuses := s.Now < el.refusesLocksUntil()
	d := el.handover.Step(handover.Input{
		Now: s.Now, Timing: s.Timing, Servers: s.Servers, Rows: s.Rows, Rosters: el.Rosters, Election: s.Election,
		Primary: s.Index(s.Primary.Current), Advertised: s.Primary.Advertised != "", AutoFailover: el.Env.Policy.AutoFailover,
		Busy: refuses || el.Config.Passive || el.Runner.Busy() || (s.Election.Role != election.Secondary && el.Store.HoldsUnshared()),
	})
	if !d.Release {
		for i, r := range el.Rosters {
			// A router reads the roster for the announcement of a switchover, and there is none beside a pledge.
			needless := el.RoutingOnly && s.Rows[i].Pledged && s.Primary.Advertised != ""
			if r.Incomplete && !needless && s.Rows[i].SentAt >= began { // do not spin on a server that hangs
				return env.Soonest(d.Again, el.discoveryPause(s))
			}
		}
		return d.Again
	}
	el.Env.Log.Warn().Str("event", "handed_over").Str("to", d.Successor).
		Msg("auto_failover is off here: the locks are released for a monitor that has it on")
	// The role ends before the locks do. The primary stays advertised for as long as any follower's would.
	el.Views.HandOver(d.Successor, el.Env.Clock.Now()+advertise.Grace(s.Timing))
	el.state = election.State{}
	el.Publisher.HandOver()
	fleet.Do(ctx, actions(backend.ReleaseAll, el.Env.Servers...))
	return env.MinGap
}
