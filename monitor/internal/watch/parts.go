package watch

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor/internal/advertise"
	"github.com/lockstep-ha/lockstep/monitor/internal/checks"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/failover"
	"github.com/lockstep-ha/lockstep/monitor/internal/membership"
	"github.com/lockstep-ha/lockstep/monitor/internal/planinput"
	"github.com/lockstep-ha/lockstep/monitor/internal/runner"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

// Parts are what the phases of a tick share: the configuration, the view, and the packages of the engine.
// See docs/contributing/architecture.md.
type Parts struct {
	Setup
	// Views may be used from any goroutine.
	Views view.Shared
	// RoutingOnly is set if the background checks are left out.
	RoutingOnly bool
	// Previous are the servers of the last tick, and Rosters the other monitors on each server.
	Previous []topology.Server
	Rosters  []presence.Roster

	Env       *env.Env
	Store     *store.Store
	Checks    *checks.Checks
	Publisher *advertise.Publisher
	Runner    *runner.Runner
	Failover  *failover.Controller
	Planner   *planinput.Planner
	Members   *membership.Keeper

	instance uint32 // see presence.Announcement
	place    placement
	reach    reach
}

// assemble makes the parts of a watcher.
func (w *Watcher) assemble(o Options) {
	e := &env.Env{Settings: w.Config.settings(), Cluster: w.cluster, ClusterID: w.Config.ClusterID,
		Timing: w.timing, Locks: w.Names, Clock: w.clock, Log: w.log}
	for _, s := range w.Servers {
		e.Servers = append(e.Servers, s.Name)
	}
	p := &w.Parts
	p.Env, p.Store, p.Checks, p.Publisher = e, store.New(e), checks.New(e), &advertise.Publisher{}
	p.Runner = runner.New(e, p.Store, o.Rebuilder)
	p.Failover = failover.New(e, p.Store, o.RateLimit, o.Fencer)
	p.Planner = &planinput.Planner{
		Env: e, Store: p.Store, Checks: p.Checks, Runner: p.Runner, Failover: p.Failover, CustomRebuild: o.Rebuilder != nil,
		Login:    func(server string) backend.Server { return w.Servers[slices.Index(e.Servers, server)] },
		Drain:    func() *planning.Drain { return w.drains.progress },
		Lag:      func() map[string]time.Duration { return lags(w.Views.Load()) },
		LagBound: func(server string) (time.Duration, bool) { return lagBound(w.Views.Load(), server) },
		Stranded: func(servers []topology.Server, to int) topology.Fault {
			return strandedPorts(p.reach.daemons, servers, to)
		},
	}
	p.Runner.Login = p.Planner.Login
	p.Members = membership.New(e, w.listReader(), w.instance, w.resizable, w.List)

	w.elector.Parts, w.elector.rng = p,
		cmp.Or(o.StandIns.Rand, rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))) //nolint:gosec // for back-off times
	w.drains.Parts, w.drains.leaders = p, map[int]presence.Status{}
	w.Builder = Builder{Parts: p, drains: &w.drains}
	w.reports = reports{Parts: p}
}

// executor returns an executor whose verifications extend the role in the view.
func (p *Parts) executor(fleet *executor.Fleet, s *snapshot.Snapshot) *executor.Executor {
	x := executor.New(fleet, s, p.Env.Clock, p.Views.ExtendLease)
	x.MayReuse = p.mayReuseCheck
	return x
}

func lagBound(v *view.View, server string) (time.Duration, bool) {
	for i := range v.Servers {
		if s := &v.Servers[i]; s.Name == server && s.LagMS != nil && !s.LagAtLeast {
			return time.Duration(*s.LagMS) * time.Millisecond, true
		}
	}
	return 0, false
}

func lags(v *view.View) map[string]time.Duration {
	out := map[string]time.Duration{}
	for _, s := range v.Servers {
		if s.LagMS != nil && !replica.LagUnknown(s.LagAtLeast, s.LagSource) {
			out[s.Name] = time.Duration(*s.LagMS) * time.Millisecond
		}
	}
	return out
}
