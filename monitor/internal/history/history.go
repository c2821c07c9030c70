// Package history shares the operations that have ended through an unreplicated table on every server. All its
// queries run in the background on side connections, and no decision depends on them.
//
// A read-only MySQL server is read and never written. It gets the entries that it lacks when it has become the primary. Every
// monitor reads all copies in turn and keeps their entries, so these outlive the primary unless all monitors stop as well.
//
// If a monitor dies during a switchover, before the promotion, the next primary monitor lists that switchover as abandoned.
// After the promotion, it completes the switchover under the same ID.
package history

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// pollInterval is how often one server, in turn, is asked for new entries.
	pollInterval = 5 * time.Second
	// retryInterval follows an error, and deniedInterval a missing privilege.
	retryInterval  = 5 * time.Second
	deniedInterval = 5 * time.Minute
	// serverWaits is added to the timeout of a write, so that the server's own lock timeouts come first.
	serverWaits = 4 * time.Second
)

// History is one monitor's knowledge of the cluster's operations. Only With may be called from other goroutines.
type History struct {
	env     *env.Env
	entries []entry
	// unsaved are this monitor's entries that are on no server yet.
	unsaved   []entry
	copies    []serverCopy // in the order of env.Servers
	published atomic.Pointer[[]operation.Record]
	primary   string
	nextPoll  time.Duration
	turn      int
}

// serverCopy is what is known about the table of one server.
type serverCopy struct {
	slots slots
	// current is false if the copy is due to be read; complete is true if it has all entries.
	current, complete bool
	failing           bool
	retryAt           time.Duration
	visit             *visit
}

// New returns an empty history.
func New(e *env.Env) *History {
	h := &History{env: e, copies: make([]serverCopy, len(e.Servers))}
	h.learn(nil)
	return h
}

// Add records an operation of this monitor that has ended.
func (h *History) Add(r operation.Record) {
	if e, ok := encode(r); ok {
		h.unsaved = append(h.unsaved, e)
		h.learn([]entry{e})
	}
}

// Has reports whether an operation is known to have ended.
func (h *History) Has(id string) bool {
	return slices.ContainsFunc(h.entries, func(e entry) bool { return e.record.ID == id })
}

// Stored reports whether a server is known to have the record of an operation.
func (h *History) Stored(id string) bool {
	return h.Has(id) && !slices.ContainsFunc(h.unsaved, func(e entry) bool { return e.record.ID == id })
}

// With returns the history and those of the given operations that are still running, newest first.
func (h *History) With(own []operation.Record) []operation.Record {
	list := slices.Clone(*h.published.Load())
	for _, r := range own {
		if r.EndedAt == nil && !slices.ContainsFunc(list, func(o operation.Record) bool { return o.ID == r.ID }) {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, newestFirst)
	return list
}

// learn adds entries, and works out which copies lack some.
func (h *History) learn(found []entry) {
	h.entries = merge(h.entries, found)
	h.published.Store(new(records(h.entries)))
	for i := range h.copies {
		c := &h.copies[i]
		c.complete = !c.slots.lacks(h.entries)
		h.unsaved = slices.DeleteFunc(h.unsaved, func(e entry) bool { return c.slots.has(e.digest) || !contains(h.entries, e.digest) })
	}
}

func (h *History) table() Table { return Table{h.env.Policy.StateSchema, h.env.Cluster} }

// Yield cancels the writes that have not been sent yet.
func (h *History) Yield() {
	for i := range h.copies {
		if v := h.copies[i].visit; v != nil {
			v.withdrawn.Store(true)
		}
	}
}

// Poll collects the results of background queries and starts those that are due. It never waits.
// busy reports whether an operation involves a server.
func (h *History) Poll(ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot, busy func(server string) bool) {
	h.collect()
	if fleet.Lacks(ability.Lengthy) || !h.table().Enabled() {
		return
	}
	now := h.env.Clock.Now()
	if h.primary = s.Primary.Current; now >= h.nextPoll {
		h.nextPoll, h.turn = now+pollInterval, h.nextTurn(s)
		h.copies[h.turn].current = false
	}
	for i := range h.copies {
		c, sv := &h.copies[i], &s.Servers[i]
		if !reachable(sv) {
			c.current, c.retryAt = false, 0 // it may return with other data
			continue
		}
		in := situation{operates: h.env.Policy.ReplicationUser != "" && !h.env.Passive, busy: busy(sv.Name), unsaved: len(h.unsaved) > 0}
		a := accessTo(s, i, in)
		if c.visit != nil && !a.write {
			c.visit.withdrawn.Store(true)
		}
		if c.visit != nil || in.busy || now < c.retryAt {
			continue
		}
		if c.complete {
			a = access{}
		}
		if !c.current || a.write {
			h.start(ctx, fleet, i, a)
		}
	}
}

func reachable(sv *topology.Server) bool { return sv.Up() && sv.SameAs == "" }

func (h *History) nextTurn(s *snapshot.Snapshot) int {
	for step := range h.copies {
		if i := (h.turn + 1 + step) % len(h.copies); reachable(&s.Servers[i]) {
			return i
		}
	}
	return h.turn
}

func (h *History) start(ctx context.Context, fleet *executor.Fleet, i int, a access) {
	c := &h.copies[i]
	v := &visit{
		fleet: fleet, table: h.table(), server: h.env.Servers[i], access: a, timeout: h.env.Timing.Timeout + serverWaits,
		known: h.entries, seen: c.slots,
	}
	c.visit, v.task = v, task.Go(ctx, func() { v.run(allowance.For(ctx, allowance.Check)) })
}

func (h *History) collect() {
	for i := range h.copies {
		c, v := &h.copies[i], h.copies[i].visit
		if v == nil || !v.done.Load() {
			continue
		}
		c.visit, c.current = nil, v.err == nil
		if v.err == nil {
			if v.emptied() {
				c.retryAt = h.env.Clock.Now() + statetable.RestoreGrace
			}
			c.slots, c.failing = v.found.slots, false
		} else {
			h.failed(c, v)
		}
		h.learn(v.found.entries)
	}
}

func (h *History) failed(c *serverCopy, v *visit) {
	if c.retryAt = h.env.Clock.Now() + retryInterval; denied(v.err) {
		c.retryAt = h.env.Clock.Now() + deniedInterval
	}
	if v.access.write && !c.failing && !v.withdrawn.Load() {
		c.failing = true
		h.env.Log.Warn().Str("event", "history_not_stored").Str("server", v.server).AnErr("error", v.err).
			Msg("the history could not be stored on this server; the write is retried, and failover is not affected")
	}
}

// Close waits for the writes in progress, and saves on the primary what would otherwise be lost. It needs no lock,
// so it is called after they have been released.
func (h *History) Close(ctx context.Context, fleet *executor.Fleet) {
	h.wait()
	if i := slices.Index(h.env.Servers, h.primary); i >= 0 && len(h.unsaved) > 0 && h.table().Enabled() {
		h.start(context.WithoutCancel(ctx), fleet, i, access{write: true})
		h.wait()
	}
}

func (h *History) wait() {
	for i := range h.copies {
		if v := h.copies[i].visit; v != nil {
			v.task.Wait()
		}
	}
	h.collect()
}
