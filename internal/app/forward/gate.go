package forward

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/commits"
)

// readEvery is the longest time between two queries of a primary with clients.
const readEvery = time.Second

// CommitReader queries one server on a connection that it keeps open.
type CommitReader interface {
	// Read returns an error that wraps commits.ErrStopping or commits.ErrRefused, if one of them applies.
	Read(ctx context.Context) (commits.Status, error)
	Close() error
}

// gate holds back the replies of a primary that could confirm a commit which no replica has.
// Package commits has the rule. The gate sends the queries, on a connection of its own.
type gate struct {
	f       *Forwarder
	link    *link
	verdict atomic.Pointer[verdict]
	// demand and spotDemand ask run for a query.
	demand, spotDemand chan struct{}
	budget             spotBudget
	// killedAt is when a client of this port last sent a KILL without TLS.
	killedAt atomic.Int64

	mu     sync.Mutex
	timers map[*replyTimer]struct{}

	// Only run uses these.
	ledger commits.Ledger
	reader CommitReader
}

// verdict is what connections need of the ledger. replaced is closed when there is a newer one.
type verdict struct {
	commits.Verdict
	// prompt is true if a check holds a reply only for one query, unless a commit has just been killed.
	prompt   bool
	replaced chan struct{}
}

func newGate(f *Forwarder, l *link, semiSync bool) *gate {
	g := &gate{f: f, link: l, demand: make(chan struct{}, 1), spotDemand: make(chan struct{}, 1), timers: map[*replyTimer]struct{}{}}
	g.verdict.Store(&verdict{Active: semiSync, replaced: make(chan struct{})})
	return g
}

// watch registers a connection, and returns the function that removes it.
func (g *gate) watch(t *replyTimer) func() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.timers[t] = struct{}{}
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.timers, t)
	}
}

// await returns nil once a reply that has just arrived may be passed on.
func (g *gate) await(ctx context.Context, needs check, limit time.Duration) error {
	arrived, timeout := time.Now(), time.NewTimer(limit)
	defer timeout.Stop()
	if needs == spotCheck {
		signal(g.spotDemand)
	}
	for {
		v := g.verdict.Load()
		if safe, err := v.Judge(arrived); err != nil || safe || needs == runningCheck && arrived.Before(v.RefusedAt) {
			return err
		}
		if spotPending := needs == spotCheck && v.prompt && !arrived.Before(v.ReadAt); !spotPending {
			signal(g.demand)
		}
		select {
		case <-v.replaced:
		case <-ctx.Done():
			return ctx.Err()
		case <-timeout.C:
			return commits.Overdue(limit)
		}
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run keeps the verdict up to date until the link is cut. One query serves all replies that arrived before it.
func (g *gate) run() {
	defer g.disconnect()
	var readAt time.Duration
	var recheck bool
	for wanted := fullCheck; g.link.ctx.Err() == nil; wanted = g.sleep(readAt) {
		current, now := g.f.current.Load(), g.f.now()
		r := current.targets[g.link.target].replication
		due := wanted != noCheck || now-readAt >= readEvery || g.turnedSlow(readAt, now)
		switch {
		case r == nil:
		case !r.SemiSync && !g.verdict.Load().Active:
			g.disconnect()
		case due && g.link.sessions.Load() == 0: // the connection stays, so that short-lived clients cause no logins
		case due, recheck && now-readAt >= g.ledger.Path.Stall():
			g.read()
			if wanted == spotCheck {
				g.budget.spend(now, g.f.now()-now)
			}
			g.publish(r)
			// A second look tells a stall from a commit that happened to be waiting.
			readAt, recheck = now, due && g.verdict.Load().Waiting
		default:
			g.publish(r)
		}
	}
}

// sleep waits for the next turn of run, and returns what a reply has asked for. Spot checks have a budget in place of the pause.
func (g *gate) sleep(readAt time.Duration) check {
	pause := max(g.pause()-(g.f.now()-readAt), 0)
	paused, idle := time.After(pause), time.After(pause+commits.SlowReply)
	var demand <-chan struct{}
	for {
		select {
		case <-paused:
			demand = g.demand
		case <-demand:
			return fullCheck
		case <-g.spotDemand:
			time.Sleep(time.Nanosecond) // a query covers only the replies of an earlier instant
			return spotCheck
		case <-idle:
			return noCheck
		case <-g.link.ctx.Done():
			return noCheck
		}
	}
}

// pause is the least time between two queries. It is longer while they fail, because each then costs a login.
func (g *gate) pause() time.Duration {
	if g.reader == nil {
		return commits.SlowReply
	}
	return commits.ReadGap
}

// turnedSlow reports whether an unanswered request has become slow between two instants.
func (g *gate) turnedSlow(from, to time.Duration) bool {
	slow := g.ledger.Path.Slow()
	g.mu.Lock()
	defer g.mu.Unlock()
	for t := range g.timers {
		if at := time.Duration(t.lastData.Load()) + slow; from < at && at <= to && t.asking.Load() {
			return true
		}
	}
	return false
}

func (g *gate) read() {
	settings, sent := g.f.settings.Load(), time.Now()
	ctx, cancel := context.WithTimeout(g.link.ctx, settings.Timeout)
	defer cancel()
	var c commits.Status
	var err error
	if g.reader == nil {
		g.reader, err = settings.ReadCommits(g.link.address)
	}
	if err == nil {
		c, err = g.reader.Read(ctx)
	}
	if err == nil {
		g.ledger.Path.Measure(time.Since(sent))
		g.ledger.Record(c, sent, time.Now())
		return
	}
	g.disconnect()
	if errors.Is(err, commits.ErrRefused) && !g.verdict.Load().Refused {
		g.f.log.Warn().Str("event", "port_check_failed").Str("address", g.link.address).Err(err).
			Msg("cannot read the primary's semi-sync counters; slow replies wait for the monitor's probes instead")
	}
	g.ledger.Fail(err, sent, time.Now())
}

func (g *gate) disconnect() {
	if g.reader != nil {
		_ = g.reader.Close()
		g.reader = nil
	}
}

func (g *gate) publish(r *commits.Replication) {
	v := g.ledger.Settle(r)
	close(g.verdict.Swap(&verdict{Verdict: v, prompt: g.reader != nil && !v.OldDoubt, replaced: make(chan struct{})}).replaced)
}
