package leader

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/backend"
	"github.com/lockstep-ha/lockstep/topology"
)

var serverNames = []string{"s1:1", "s2:1", "s3:1"}

// world is three servers with one lock each, in virtual time.
type world struct {
	t      *testing.T
	began  time.Time
	mu     sync.Mutex
	owners [3]*candidate
}

// candidate is an Elector and its fleet.
type candidate struct {
	*Elector
	w      *world
	stop   context.CancelFunc
	result chan error
	cut    [3]bool
	hang   time.Duration
	rows   [3]locks.Row
}

func virtual(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) { test(t, &world{t: t, began: time.Now().Add(-time.Hour)}) })
}

func (w *world) now() time.Duration { return time.Since(w.began) }

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) start(mode election.Mode, lead func(context.Context) error) *candidate {
	cfg := Config{Name: "jobs", User: "app", Quorum: mode}
	for _, name := range serverNames {
		cfg.Servers = append(cfg.Servers, Server{Address: name})
	}
	e, err := New(cfg)
	require.NoError(w.t, err)
	ctx, stop := context.WithCancel(w.t.Context())
	c := &candidate{Elector: e, w: w, stop: stop, result: make(chan error, 1)}
	e.now, e.connect = w.now, func(backend.Config) (fleet, error) { return c, nil }
	var running sync.WaitGroup
	running.Go(func() { c.result <- e.Run(ctx, lead) })
	w.t.Cleanup(running.Wait)
	return c
}

func (c *candidate) probe(i int) {
	w := c.w
	if o := w.owners[i]; o != nil && w.now() >= o.rows[i].SentAt+o.backend.Timing.WaitTimeout {
		w.owners[i] = nil
	}
	if c.cut[i] {
		c.rows[i] = locks.Row{Server: serverNames[i], SentAt: c.rows[i].SentAt}
		return
	}
	lock := locks.Lock{State: locks.Other}
	switch w.owners[i] {
	case nil:
		lock.State = locks.Free
	case c:
		lock.State = locks.Self
	}
	c.rows[i] = locks.Row{Server: serverNames[i], Session: 1, Answered: true, SentAt: w.now(), DoneAt: w.now(), ServerLock: lock}
}

func (c *candidate) Observe(context.Context) ([]topology.Server, []locks.Row) {
	var hang time.Duration
	c.w.locked(func() { hang = c.hang })
	time.Sleep(hang)
	c.w.locked(func() {
		for i := range c.rows {
			c.probe(i)
		}
	})
	return make([]topology.Server, len(c.rows)), c.Rows()
}

func (c *candidate) Rows() []locks.Row { return slices.Clone(c.rows[:]) }

func (c *candidate) Do(_ context.Context, actions []backend.Action) []backend.Outcome {
	out := make([]backend.Outcome, len(actions))
	c.w.locked(func() {
		for n, a := range actions {
			i := slices.Index(serverNames, a.Server)
			switch owner := &c.w.owners[i]; {
			case c.cut[i]:
			case a.Kind == backend.TakeServerLock && *owner == nil:
				*owner, out[n].Result = c, backend.Done
			case a.Kind == backend.ReleaseAll && *owner == c:
				*owner = nil
			}
			c.probe(i)
		}
	})
	return out
}

func (c *candidate) Close(ctx context.Context) error {
	for _, name := range serverNames {
		c.Do(ctx, []backend.Action{{Server: name, Kind: backend.ReleaseAll}})
	}
	return nil
}
