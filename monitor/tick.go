package monitor

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/backend"
	"github.com/lockstep-ha/lockstep/monitor/internal/checks"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/publication"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// maxRounds bounds the recounts of one tick: attempt, release, recount.
const maxRounds = 4

// tick is one cycle: probe, elect, locks, topology, publish, view. It returns
// after what time the next should begin when an interval is too long; zero for
// an interval.
func (m *Monitor) tick(ctx context.Context, fleet *executor.Fleet) (again time.Duration) {
	began := m.clock.Now()
	m.adopt(fleet)
	m.announce(fleet)
	servers, rows := fleet.Observe(ctx)
	m.rosters = rostersOf(fleet)
	m.forgetStale(m.clock.Now())
	m.ops.fenced.fencedSince(servers)
	m.settings(servers)
	m.store.ObserveTLS(servers)
	m.checks.Poll(ctx, checks.Input{Fleet: fleet, Servers: servers, Primary: m.publisher.Primary().Current, TLS: m.store.ReplicationTLS()})
	for i := range servers {
		m.checks.Annotate(&servers[i], m.publisher.Primary().Current)
	}
	m.stalled(servers)
	m.outdated(servers)
	m.releaseDuplicates(ctx, fleet, servers, rows)
	rows = snapshot.WithoutDuplicates(servers, rows)
	if ctx.Err() != nil {
		return 0
	}
	now, sessions := m.clock.Now(), make([]uint64, len(rows))
	for i, r := range rows {
		sessions[i] = r.Session
	}
	rows, d := m.settleLocks(ctx, fleet, servers, rows)
	s, o := m.advertise(ctx, fleet, &snapshot.Snapshot{
		Now: m.clock.Now(), Servers: servers, Previous: m.ops.before, Rows: rows, Graph: topology.NewGraph(servers), Timing: m.timing, Election: d,
	}, sessions)
	m.checks.ProbeWrites(ctx, fleet, s, m.foreground())
	m.assess(s)
	m.stepAside(s)
	m.fenceCommand(ctx, s)
	m.ticks++
	m.lastTick = m.clock.Now()
	v := m.build(s, o, began, now)
	m.publish(v)
	m.logChanges(v)
	m.ticked.Store(int64(m.clock.Now()))
	again = env.Soonest(env.Soonest(d.Again, o.Again), m.operate(ctx, fleet, s))
	again = env.Soonest(again, m.handOver(ctx, fleet, s, began))
	if len(m.inbox) > 0 {
		again = env.MinGap // each tick takes one command
	}
	return again
}

// forgetStale drops what a monitor that stood still for longer than a lease
// remembers: it owns nothing until it has looked again.
func (m *Monitor) forgetStale(now time.Duration) {
	if m.lastTick == 0 || now-m.lastTick < m.d.timing.Lease {
		return
	}
	m.log.Warn().Str("event", "stood_still").Dur("for", now-m.lastTick).Msg("the monitor stood still for longer than its leases; it starts from what it sees now")
	*m.publisher = publication.Publisher{}
	m.state = election.State{}
	m.holders = holders{}
}

// settleLocks runs the election and carries out its lock actions, counting again
// after each round.
func (m *Monitor) settleLocks(ctx context.Context, fleet *executor.Fleet, servers []topology.Server, rows []locks.Row) ([]locks.Row, election.Decision) {
	cfg := election.Config{Mode: m.d.cfg.Quorum, Timing: m.d.timing, Passive: m.d.cfg.Passive, QuickSettle: m.env.Policy.DeadPrimaryDelay}
	vacated := m.holders.look(servers, rows, m.d.timing)
	m.mu.Lock()
	refuse := m.refuseUntil
	m.mu.Unlock()
	var d election.Decision
	for range maxRounds {
		obs := election.Observation{Now: m.clock.Now(), RefuseUntil: refuse, Vacated: vacated, Servers: voters(servers, rows)}
		obs.Yield = m.handover.Yields(obs.Now)
		before := m.state.Role
		m.state, d = election.Step(cfg, m.state, obs, m.rng)
		if before != election.Secondary && d.Role == election.Secondary && !d.Complete {
			// The view goes first: to release can take as long as a timeout.
			m.retract(d.Reason)
		}
		switch {
		case d.Release:
			fleet.Do(ctx, actions(backend.ReleaseAll, m.env.Servers...))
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

// retract takes back what the view offers, at once.
func (m *Monitor) retract(reason string) {
	v := *m.view.Load()
	v.Primary, v.deadline, v.lease = nil, 0, 0
	v.Reason = "the majority was lost"
	v.dropMajority(reason)
	m.publish(&v)
}

// releaseDuplicates gives up what was taken through an entry before it turned
// out to be another entry's server.
func (m *Monitor) releaseDuplicates(ctx context.Context, fleet *executor.Fleet, servers []topology.Server, rows []locks.Row) {
	var actions []backend.Action
	for i := range servers {
		if s := &servers[i]; s.SameAs != "" && (rows[i].ServerLock.State == locks.Self || rows[i].PrimaryLock.State == locks.Self) {
			actions = append(actions, backend.Action{Server: s.Name, Kind: backend.ReleaseAll})
		}
	}
	if len(actions) > 0 {
		fleet.Do(ctx, actions)
	}
}
