package forward

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// slowReply is the silence on a connection after which a reply of a nearby primary is always checked.
	slowReply = 100 * time.Millisecond
	// A primary with clients is queried at least every readEvery, and at most every readGap.
	readEvery = time.Second
	readGap   = 10 * time.Millisecond
)

// CommitReader queries one server on a connection that it keeps open.
type CommitReader interface {
	// Read returns an error that wraps ErrStopping or ErrRefused, if one of them applies.
	Read(ctx context.Context) (Commits, error)
	Close() error
}

// ErrRefused marks an error from a server that is running, such as "too many connections".
var ErrRefused = errors.New("the server refused the query")

// ErrStopping marks an error from a server that is shutting down, or no longer listens.
var ErrStopping = errors.New("the server is shutting down")

// gate holds back the replies of a primary that could confirm a commit which no replica has.
//
// MariaDB ends the semi-sync wait of a killed session, and then reports success to its whole commit group. The
// replies are opaque, but the server counts such commits before it sends them. So a reply is safe if the count,
// read after the reply arrived, has not changed, or if a replica has received what had been logged by then.
// MySQL confirms its waiting commits when it shuts down. It answers no query then, so those replies are never passed on.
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
	ledger ledger
	reader CommitReader
}

// verdict is what connections need of the ledger. replaced is closed when there is a newer one.
type verdict struct {
	// stalled is true while even a fast reply can confirm a commit that was not acknowledged.
	active, stalled      bool
	safeUntil, voidUntil time.Time
	// alone is true while MySQL refuses the query and has too few replicas. refusedAt is when the last refused query was sent.
	alone     bool
	refusedAt time.Time
	// prompt is true if a check holds a reply only for one query, unless a commit has just been killed.
	prompt bool
	// readAt is when the last answered query was sent.
	readAt   time.Time
	path     path
	replaced chan struct{}
}

func newGate(f *Forwarder, l *link, semiSync bool) *gate {
	g := &gate{f: f, link: l, demand: make(chan struct{}, 1), spotDemand: make(chan struct{}, 1), timers: map[*replyTimer]struct{}{}}
	g.verdict.Store(&verdict{active: semiSync, replaced: make(chan struct{})})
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
		switch {
		case !arrived.After(v.voidUntil):
			return errors.New("the primary has stopped or restarted, refused the monitor's account or turned semi-sync off")
		case arrived.Before(v.safeUntil), !v.active, needs == runningCheck && arrived.Before(v.refusedAt):
			return nil
		}
		if spotPending := needs == spotCheck && v.prompt && !arrived.Before(v.readAt); !spotPending {
			signal(g.demand)
		}
		select {
		case <-v.replaced:
		case <-ctx.Done():
			return ctx.Err()
		case <-timeout.C:
			return fmt.Errorf("no replica is known to have all that the primary has confirmed (waited %v)", limit)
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
		case !r.semiSync && !g.verdict.Load().active:
			g.disconnect()
		case due && g.link.sessions.Load() == 0: // the connection stays, so that short-lived clients cause no logins
		case due, recheck && now-readAt >= g.ledger.path.stall():
			g.read()
			if wanted == spotCheck {
				g.budget.spend(now, g.f.now()-now)
			}
			// A second look tells a stall from a commit that happened to be waiting.
			readAt, recheck = now, due && g.ledger.last.Waiting > 0
			fallthrough
		default:
			g.publish(r)
		}
	}
}

// sleep waits for the next turn of run, and returns what a reply has asked for. Spot checks have a budget in place of the pause.
func (g *gate) sleep(readAt time.Duration) check {
	pause := max(g.pause()-(g.f.now()-readAt), 0)
	paused, idle := time.After(pause), time.After(pause+slowReply)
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
		return slowReply
	}
	return readGap
}

// turnedSlow reports whether an unanswered request has become slow between two instants.
func (g *gate) turnedSlow(from, to time.Duration) bool {
	slow := g.ledger.path.slow()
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
	var c Commits
	var err error
	if g.reader == nil {
		g.reader, err = settings.ReadCommits(g.link.address)
	}
	if err == nil {
		c, err = g.reader.Read(ctx)
	}
	if err == nil {
		g.ledger.record(c, sent, time.Now())
		return
	}
	g.disconnect()
	if errors.Is(err, ErrRefused) && !g.ledger.refused {
		g.f.log.Warn().Str("event", "port_check_failed").Str("address", g.link.address).Err(err).
			Msg("cannot read the primary's semi-sync counters; slow replies wait for the monitor's probes instead")
	}
	g.ledger.fail(err, sent, time.Now())
}

func (g *gate) disconnect() {
	if g.reader != nil {
		_ = g.reader.Close()
		g.reader = nil
	}
}

func (g *gate) publish(r *replication) {
	l := &g.ledger
	l.settle(r)
	active := l.last.Lossless || l.last.at.IsZero()
	if l.refused {
		active = active && r.semiSync
	}
	// The first reading doubts every unacknowledged commit since the server's start.
	oldDoubt := l.doubt != nil && l.troubleSince.IsZero()
	next := &verdict{
		active: active, stalled: l.stalled || l.stopping || l.last.Alone && !l.refused,
		safeUntil: l.safeUntil, voidUntil: l.voidUntil, alone: l.refused && r.alone, refusedAt: l.refusedAt,
		prompt: g.reader != nil && !oldDoubt, readAt: l.last.at, path: l.path, replaced: make(chan struct{}),
	}
	close(g.verdict.Swap(next).replaced)
}
