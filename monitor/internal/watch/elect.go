package watch

import (
	"context"
	"maps"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/handover"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// maxRounds bounds the recounts of one tick: attempt, release, recount.
const maxRounds = 4

// elector takes and releases the server locks, and so decides the role of this monitor.
type elector struct {
	*Parts
	rng      *rand.Rand
	state    election.State
	holders  holders
	handover handover.State
	foreign  foreignMonitor
	// peers is the number of other monitors when a server last answered.
	peers int
	// refuseUntil is the instant that ReleaseLocks has set, from any goroutine.
	refuseUntil atomic.Int64
}

// elect decides the role and returns the first snapshot of the tick.
func (el *elector) elect(ctx context.Context, fleet *executor.Fleet, servers []topology.Server, rows []locks.Row) *snapshot.Snapshot {
	el.countPeers(rows)
	vacated := el.holders.look(servers, rows, el.Timing)
	rows, d := el.settleLocks(ctx, fleet, servers, rows, vacated)
	s := &snapshot.Snapshot{
		Now: el.Env.Clock.Now(), Timing: el.Env.Timing, Servers: servers, Previous: el.Previous, Graph: topology.NewGraph(servers),
		Rows: rows, Election: d, Vacated: vacated,
	}
	el.foreign = el.foreign.after(s, el.Rosters, el.Config.TrustedLockUsers)
	s.ForeignMonitor = el.foreign.text
	s.MayBeAsync = el.Store.Async.MayBeChosen()
	return s
}

// settleLocks runs the election and carries out its lock actions, counting again
// after each round.
func (el *elector) settleLocks(
	ctx context.Context, fleet *executor.Fleet, servers []topology.Server, rows []locks.Row, vacated bool,
) ([]locks.Row, election.Decision) {
	cfg := election.Config{Mode: el.Config.Quorum, Timing: el.Timing, QuickSettle: el.Env.Policy.DeadPrimaryDelay}
	cfg.Passive = el.Config.Passive || el.RoutingOnly // also after Reconfigure
	refuse := el.refusesLocksUntil()
	var d election.Decision
	for range maxRounds {
		el.Members.Confirm(ctx, fleet, rows)
		obs := election.Observation{Now: el.Env.Clock.Now(), RefuseUntil: refuse, Vacated: vacated, Servers: Voters(servers, rows)}
		for i := range obs.Servers {
			obs.Servers[i].Void = !el.Members.Counts(obs.Servers[i].Name)
		}
		obs.Yield = el.handover.Yields(obs.Now)
		before := el.state.Role
		el.state, d = election.Step(cfg, el.state, obs, el.rng)
		if before != election.Secondary && d.Role == election.Secondary && !d.Complete {
			// The view goes first: to release can take as long as a timeout.
			el.Views.Retract(d)
		}
		switch {
		case d.Release:
			fleet.Do(ctx, actions(backend.ReleaseAll, el.Env.Servers...))
		case len(d.Take) > 0 && d.FirstDecides:
			first := fleet.Do(ctx, actions(backend.TakeServerLock, d.Take[:1]...))
			if first[0].Result == backend.Done {
				fleet.Do(ctx, actions(backend.TakeServerLock, d.Take[1:]...))
			}
		case len(d.Take) > 0:
			fleet.Do(ctx, actions(backend.TakeServerLock, d.Take...))
		default:
			return rows, d
		}
		rows = snapshot.WithoutDuplicates(servers, fleet.Rows())
		if d.Release && d.Again == 0 {
			return rows, d
		}
	}
	return rows, d
}

// refusesLocksUntil is until when this monitor leaves the locks to others: by command, or because it has stepped aside.
func (el *elector) refusesLocksUntil() time.Duration {
	return max(time.Duration(el.refuseUntil.Load()), el.Failover.AsideUntil())
}

// leads reports whether the last election gave this monitor the majority.
func (el *elector) leads() bool { return el.state.Role != election.Secondary }

// forget drops all that the earlier elections have established.
func (el *elector) forget() { el.state, el.holders = election.State{}, holders{} }

// resize drops what the earlier elections have established about another server list.
func (el *elector) resize(before members.List, kept func(server string) bool) {
	maps.DeleteFunc(el.state.Tenures, func(name string, _ locks.Tenure) bool { return !kept(name) })
	if !members.Adjacent(before, el.List) {
		el.state.Accepted, el.state.Quick, el.holders = nil, 0, holders{} // they rest on majorities that overlap
	}
}

// dropDuplicates releases the locks taken through an entry that has turned out to be the same server as another,
// and returns the rows without that entry.
func dropDuplicates(ctx context.Context, fleet *executor.Fleet, servers []topology.Server, rows []locks.Row) []locks.Row {
	var actions []backend.Action
	for i := range servers {
		if s := &servers[i]; s.SameAs != "" && (rows[i].ServerLock.State == locks.Self || rows[i].PrimaryLock.State == locks.Self) {
			actions = append(actions, backend.Action{Server: s.Name, Kind: backend.ReleaseAll})
		}
	}
	if len(actions) > 0 {
		fleet.Do(ctx, actions)
	}
	return snapshot.WithoutDuplicates(servers, rows)
}

// Voters are the servers as the election sees them.
func Voters(servers []topology.Server, rows []locks.Row) []election.Server {
	out := make([]election.Server, len(servers))
	for i := range servers {
		s := &servers[i]
		out[i] = election.Server{Name: s.Name, Votes: s.Votes, Row: rows[i], Full: s.Evidence == topology.TooManyConnections}
	}
	return out
}
