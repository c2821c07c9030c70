package leader

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

var serverNames = []string{"s1:1", "s2:1", "s3:1"}

// world is three servers with one vote each, in virtual time.
type world struct {
	t      *testing.T
	began  time.Time
	mu     sync.Mutex
	owners [3]*candidate
	// offers and claims are the holders of those locks.
	offers, claims [3]*candidate
	candidates     []*candidate
	roundTrip      time.Duration
	// configure, if set, changes the configuration of each new candidate.
	configure func(*Config)
}

// candidate is an Elector and its fleet.
type candidate struct {
	*Elector
	w       *world
	stop    context.CancelFunc
	result  chan error
	cut     [3]bool
	hang    time.Duration
	rows    [3]locks.Row
	session uint64
	// mute is true for a candidate that gives no signals. shown is nil for a server on which it has no signals.
	mute  bool
	shown [3]*signals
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
	return w.startAs(mode, false, lead)
}

func (w *world) startAs(mode election.Mode, mute bool, lead func(context.Context) error) *candidate {
	cfg := Config{Name: "jobs", User: "app", Quorum: mode}
	for _, name := range serverNames {
		cfg.Servers = append(cfg.Servers, Server{Address: name})
	}
	if w.configure != nil {
		w.configure(&cfg)
	}
	e, err := New(cfg)
	require.NoError(w.t, err)
	ctx, stop := context.WithCancel(w.t.Context())
	c := &candidate{Elector: e, w: w, stop: stop, result: make(chan error, 1), mute: mute}
	w.locked(func() {
		w.candidates = append(w.candidates, c)
		c.session = uint64(len(w.candidates))
	})
	e.identity = fmt.Sprint("candidate ", c.session)
	e.now, e.connect = w.now, func(backend.Config, string) (fleet, error) { return c, nil }
	var running sync.WaitGroup
	running.Go(func() { c.result <- e.Run(ctx, lead) })
	w.t.Cleanup(running.Wait)
	return c
}

// disconnect releases all of the candidate's locks on a server.
func (c *candidate) disconnect(i int) {
	for _, holder := range []**candidate{&c.w.owners[i], &c.w.offers[i], &c.w.claims[i]} {
		if *holder == c {
			*holder = nil
		}
	}
	c.shown[i] = nil
}

// send runs f on the servers, with the delays of the network and of a hanging candidate.
func (c *candidate) send(f func()) {
	var hang, way time.Duration
	c.w.locked(func() { hang, way = c.hang, c.w.roundTrip/2 })
	time.Sleep(hang + way)
	c.w.locked(f)
	time.Sleep(way)
}

func (c *candidate) probe(i int) {
	w := c.w
	for _, o := range []*candidate{w.owners[i], w.offers[i], w.claims[i]} {
		if o != nil && w.now() >= o.rows[i].SentAt+o.backend.Timing.WaitTimeout {
			o.disconnect(i)
		}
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
	c.send(func() {
		for i := range c.rows {
			c.probe(i)
		}
	})
	return make([]topology.Server, len(c.rows)), c.Rows()
}

func (c *candidate) pace(int, bool) {}

func (c *candidate) Rows() []locks.Row { return slices.Clone(c.rows[:]) }

func (c *candidate) Do(_ context.Context, actions []backend.Action) []backend.Outcome {
	out := make([]backend.Outcome, len(actions))
	c.send(func() {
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

func (c *candidate) signal(_ context.Context, own signals) []board {
	boards := make([]board, len(c.rows))
	if c.mute {
		return boards
	}
	c.send(func() {
		for i := range boards {
			if !c.cut[i] {
				c.show(i, own)
				boards[i] = c.board(i, own)
			}
		}
	})
	return boards
}

func (c *candidate) show(i int, own signals) {
	w := c.w
	if own.leaves && w.offers[i] == nil {
		w.offers[i] = c
	}
	switch {
	case own.claim != 0 && w.claims[i] == nil:
		w.claims[i] = c
	case own.claim == 0 && w.claims[i] == c:
		w.claims[i] = nil
	}
	c.shown[i] = &own
}

func (c *candidate) board(i int, own signals) board {
	w := c.w
	b := board{session: c.session, claimLock: locks.Free}
	if o := w.owners[i]; o != nil {
		b.holder, b.identity = o.session, o.identity
		b.holderSignals, b.holderLeads = !o.mute, o.shown[i] != nil && o.shown[i].leads
	}
	if o := w.offers[i]; o != nil && o != c {
		b.offer = o.session
	}
	if o := w.claims[i]; o == c {
		b.claimLock = locks.Self
	} else if o != nil {
		b.claimLock, b.claim = locks.Other, o.shown[i].claim
	}
	for _, o := range w.candidates {
		if shown := o.shown[i]; o != c && shown != nil {
			if b.others = true; shown.grant == own.claim {
				b.granted = max(b.granted, own.claim)
			}
		}
	}
	return b
}

func (c *candidate) Close(context.Context) error {
	c.send(func() {
		for i, cut := range c.cut {
			if !cut {
				c.disconnect(i)
			}
		}
	})
	return nil
}

func (c *candidate) disconnectAll() {
	for i := range c.rows {
		c.disconnect(i)
	}
}
