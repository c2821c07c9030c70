package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

// ErrNeedsRestart is monitor.ErrNeedsRestart.
var ErrNeedsRestart = errors.New("the change needs a new monitor")

// Reconfigure implements monitor.Monitor.Reconfigure.
func (w *Watcher) Reconfigure(cfg Config) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	cfg = cfg.clone()
	d, err := deriveWith(cfg, w.List, w.dial)
	if err != nil {
		return err
	}
	if what := hardChange(w.Setup, d, w.resizable); what != "" {
		return fmt.Errorf("cluster %s: %s changed: %w", cfg.Cluster, what, ErrNeedsRestart)
	}
	w.pending = &d
	w.clock.Wake()
	return nil
}

func hardChange(a, b Setup, resizable bool) string {
	switch {
	case a.Config.Cluster != b.Config.Cluster:
		return "the name"
	case a.Config.ClusterID != b.Config.ClusterID || a.Config.ClusterKey != b.Config.ClusterKey:
		return "the identity or key"
	case a.Config.Quorum != b.Config.Quorum:
		return "quorum"
	case a.Config.Flavor != b.Config.Flavor:
		return "flavor"
	case a.Timing != b.Timing:
		return "the timing"
	case !resizable && (a.Names != b.Names || a.dropsServer(&b)):
		return "the server list"
	case (a.Config.Policy.ReplicationUser == "") != (b.Config.Policy.ReplicationUser == ""):
		return "whether there is a replication user"
	case a.Names.Server != b.Names.Server || a.Names.Primary != b.Names.Primary:
		return "a lock name"
	case !slices.ContainsFunc(a.Servers, func(s backend.Server) bool { return a.keeps(&b, s.Name) }):
		return "every server"
	}
	for _, x := range a.Servers {
		i := slices.IndexFunc(b.Servers, func(s backend.Server) bool { return s.Name == x.Name || s.Address == x.Address })
		if i < 0 {
			continue
		}
		y := b.Servers[i]
		if x.Name != y.Name || x.Address != y.Address || x.PrivateAddress != y.PrivateAddress {
			return "server " + x.Name
		}
		if x.User != y.User {
			return "the account on server " + x.Name
		}
	}
	return ""
}

// adopt takes over a pending configuration or a newer stored list at the start of a tick.
func (w *Watcher) adopt(fleet *executor.Fleet) {
	w.mu.Lock()
	p, ok := w.nextDerived()
	if !ok {
		w.mu.Unlock()
		return
	}
	before, reloaded := w.Setup, w.pending != nil
	w.Setup, w.Env.Settings, w.pending = p, p.Config.settings(), nil
	w.mu.Unlock()
	if w.resize(fleet, &before); !reloaded {
		return
	}
	fleet.Trust(slices.Clone(p.Config.TrustedLockUsers))
	for _, s := range p.Servers {
		fleet.SetPassword(s.Name, s.Password)
	}
	w.Checks.Logins.Reset()
	w.actor.Reconfigured()
	w.log.Info().Str("event", "reconfigured").Msg("the changed configuration is in effect; all locks were kept")
	w.warnOfConfig()
}

// CheckAccounts implements monitor.Monitor.CheckAccounts.
func (w *Watcher) CheckAccounts(ctx context.Context, running *Watcher) error {
	running.mu.Lock()
	before := cmp.Or(running.pending, &running.Setup).Servers
	running.mu.Unlock()
	var wg sync.WaitGroup
	problems := make([]error, len(w.Servers))
	votes := 0
	for i, s := range w.Servers {
		votes += s.Votes
		if slices.ContainsFunc(before, func(b backend.Server) bool {
			return b.Address == s.Address && b.User == s.User && b.Password == s.Password
		}) {
			continue
		}
		wg.Go(func() {
			if err := backend.LogIn(ctx, s, w.timing.Timeout); err != nil && mariadb.Classify(backend.Code(err)) == topology.AccessDenied {
				problems[i] = fmt.Errorf("server %s refuses the account: %w", s.Name, err)
			}
		})
	}
	wg.Wait()
	refusing := 0
	for i, s := range w.Servers {
		if problems[i] != nil {
			refusing += s.Votes
		}
	}
	if refusing == 0 || votes-refusing > votes/2 {
		return nil
	}
	return fmt.Errorf("cluster %s: %w", w.cluster, errors.Join(problems...))
}

// CheckPrimary implements monitor.Monitor.CheckPrimary.
func (w *Watcher) CheckPrimary(ctx context.Context, running *Watcher) error {
	p, _, ok := running.Primary()
	if !ok || slices.ContainsFunc(w.Servers, func(s backend.Server) bool { return s.Address == p.Address }) {
		return nil
	}
	before := running.View().Servers
	ids, problems := make([]uint64, len(w.Servers)), make([]error, len(w.Servers))
	var wg sync.WaitGroup
	for i, s := range w.Servers {
		if j := slices.IndexFunc(before, func(b view.ServerView) bool { return b.Address == s.Address }); j >= 0 {
			ids[i] = before[j].ServerID
			continue
		}
		wg.Go(func() { ids[i], problems[i] = backend.ServerID(ctx, s, w.timing.Timeout) })
	}
	wg.Wait()
	same, answers := false, false
	for i, s := range w.Servers {
		j := slices.IndexFunc(before,
			func(b view.ServerView) bool { return b.Address == s.Address || (ids[i] != 0 && b.ServerID == ids[i]) })
		if j >= 0 && before[j].Address == p.Address {
			return nil
		}
		same, answers = same || j >= 0, answers || problems[i] == nil
	}
	if answers && !same {
		return nil // it is for another cluster
	}
	if i := slices.IndexFunc(w.Servers, func(s backend.Server) bool { return s.Name == p.Name }); i >= 0 && problems[i] != nil {
		return fmt.Errorf("cluster %s: the primary %s, which answers at %s, cannot be reached at its new address %s: %w", w.cluster, p.Name,
			p.Address, w.Servers[i].Address, problems[i])
	}
	return fmt.Errorf("cluster %s: the primary %s (%s) is missing, and no other server would be advertised in its place: switch "+
		"over first (lockstepctl switchover)", w.cluster, p.Name, p.Address)
}
