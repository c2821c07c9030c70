package monitor

import (
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/rebuild"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// hands is the fleet as an operation uses it in one tick.
type hands struct {
	rebuild.Copier
	s *snapshot.Snapshot
}

func (m *Monitor) hands(fleet *executor.Fleet, s *snapshot.Snapshot) *hands {
	x := executor.New(fleet, s, m.clock, m.prolong)
	return &hands{s: s, Copier: rebuild.Copier{Executor: x, Env: m.env, Store: m.store, Custom: m.rebuilder, Persist: m.persist}}
}

// prolong lets the role of this monitor be believed for longer: its locks have just
// been seen to be held by the same sessions. What the view says of the servers is
// as old as it was.
func (m *Monitor) prolong(until time.Duration) {
	old := m.view.Load()
	if v := *old; v.Monitor.Role != election.Secondary && v.lease < until {
		v.lease = until
		m.view.CompareAndSwap(old, &v) // somebody may have retracted it
	}
}

// sight is what operations know of the servers in this tick.
func (m *Monitor) sight(s *snapshot.Snapshot) operation.Cluster {
	c := operation.Cluster{Now: s.Now, Servers: s.Servers, Graph: s.Graph, Primary: snapshot.Index(s.Servers, m.publisher.Primary().Current), Had: m.ops.detector.Had(), Past: m.ops.detector.Past(m.publisher.Primary().Current, m.env.Policy.MaxLoss), ReadOnlyWait: m.timing.FenceWait(), SemiSync: m.store.State().SemiSync.Settings, NoLocks: s.Election.Tally.Mode == election.None, TLS: m.store.ReplicationTLS()}
	if !c.NoLocks {
		c.Lease = m.timing.Lease
	}
	m.checks.Describe(&c, m.publisher.Primary().Current)
	for i := range s.Servers {
		sv := &s.Servers[i]
		if r := s.Rows[i]; r.ServerLock.State == locks.Other && r.ServerLock.Holder.Former {
			if c.Lingering == nil {
				c.Lingering = map[string]uint64{}
			}
			c.Lingering[sv.Name] = r.ServerLock.Holder.ConnectionID
		}
		if _, ok := m.ops.stopped[sv.Name]; ok {
			c.Stopped = append(c.Stopped, sv.Name)
		}
		if m.ops.blank[sv.Name] {
			c.Blank = append(c.Blank, sv.Name)
		}
		if m.ops.former[sv.Name] || sv.Name == m.store.State().Failover.From {
			c.Former = append(c.Former, sv.Name)
		}
		if m.store.State().Replaced[sv.Name] {
			c.Replaced = append(c.Replaced, sv.Name)
		}
	}
	return c
}

// primaryMonitor says where the primary monitor is, as far as locks tell.
func primaryMonitor(s *snapshot.Snapshot) string {
	for i, r := range s.Rows {
		if r.Published() {
			return fmt.Sprintf("the primary monitor is another one, which connects from %s (it holds the primary lock on %s)", r.PrimaryLock.Holder.Host, s.Servers[i].Name)
		}
	}
	for i, r := range s.Rows {
		if r.ServerLock.State == locks.Other && r.ServerLock.Holder.Host != "" {
			return fmt.Sprintf("the server lock on %s is held from %s", s.Servers[i].Name, r.ServerLock.Holder.Host)
		}
	}
	return "no other monitor is seen to hold a lock"
}
