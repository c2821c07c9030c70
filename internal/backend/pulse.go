package backend

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/topology"
)

// pulsePatience is after how many periods a ping is given up for a new connection, just before silent_primary_delay ends.
// TCP doubles its pauses, so the old one can stay silent for twice as long as the network was down.
const pulsePatience = 19

// shutdownSpread is how long a shutdown may take to reach every session. A probe that succeeds meanwhile does not refute it.
const shutdownSpread = time.Second

const ping = "DO 0"

// pulse is a connection that notices when a server falls silent. It starts a tick, whose probes date the silence.
// Otherwise that would wait for up to an interval. It also tells a silent server from a slow statement.
type pulse struct {
	server *prober
	period time.Duration
	cancel context.CancelFunc
	ended  atomic.Bool
}

// Pulse has a server pinged once a period, and the engine woken when an answer is late. A period of zero ends that.
// It must be called in every tick, from the goroutine that calls Observe: a connection that has failed is reopened only here.
func (f *Fleet) Pulse(server string, period time.Duration) {
	target := f.prober(server)
	if old := f.pulse; old != nil {
		if old.server == target && old.period == period && !old.ended.Load() {
			return
		}
		old.cancel()
		old.server.silentDelay.Store(0)
		f.pulse = nil
	}
	if target == nil || period <= 0 {
		return
	}
	if last, _ := target.snapshot(); last.Evidence.Down() {
		return // its prober tries to connect in every tick
	}
	ctx, cancel := context.WithCancel(f.ctx)
	p := &pulse{server: target, period: period, cancel: cancel}
	f.pulse = p
	target.silentDelay.Store(int64((pulsePatience + 1) * period))
	f.wg.Go(func() {
		defer p.ended.Store(true)
		defer target.pingOpenSince.Store(0)
		p.run(ctx, f.cfg)
	})
}

// run pings until the server cannot be reached, or ends the connection.
func (p *pulse) run(ctx context.Context, cfg Config) {
	for ctx.Err() == nil {
		if silent := p.connect(ctx, cfg); !silent {
			return
		}
	}
}

// connect pings on a new connection, and reports whether that fell silent.
func (p *pulse) connect(ctx context.Context, cfg Config) (silent bool) {
	login, cancel := context.WithTimeout(ctx, cfg.Timing.Timeout)
	defer cancel()
	t, err := p.server.awaitTurn(login, allowance.Ping)
	if err != nil {
		return false
	}
	defer t.release()
	began := cfg.Now()
	s, err := t.connect(login)
	if err != nil {
		return false
	}
	p.answered(began)
	return p.ping(ctx, cfg, s)
}

// ping uses up a session, and reports whether it fell silent.
func (p *pulse) ping(ctx context.Context, cfg Config, s *session) (silent bool) {
	ticker := time.NewTicker(p.period)
	defer ticker.Stop()
	roundTrip := p.period
	for {
		began := cfg.Now()
		p.server.pingOpenSince.Store(int64(began))
		// A distant or busy server must not cause a tick with every ping.
		patience := max(p.period/3, 2*roundTrip)
		late, overdue := time.AfterFunc(patience, cfg.Wake), time.AfterFunc(patience+p.period/2, p.probeOthers)
		limit, cancel := context.WithTimeout(ctx, pulsePatience*p.period)
		_, err := s.Query(limit, ping)
		silent = limit.Err() != nil
		cancel()
		overdue.Stop()
		if late.Stop(); err != nil {
			s.close()
			if classify(err, true) == topology.ShuttingDown { // the server may be gone before the next probe
				p.server.shutDownAt.Store(int64(cfg.Now()))
				cfg.Wake()
			}
			return silent
		}
		p.answered(began)
		roundTrip = (3*roundTrip + min(cfg.Now()-began, 2*p.period)) / 4
		select {
		case <-ticker.C:
		case <-ctx.Done():
			s.goodbye()
			return false
		}
	}
}

func (p *pulse) answered(sent time.Duration) {
	p.server.pingedAt.Store(int64(sent))
	p.server.pingOpenSince.Store(0)
}

// probeOthers probes the other servers without a tick, since the current one may be waiting for the silent server. The
// silence counts only from a probe that shows all that they have received.
func (p *pulse) probeOthers() {
	for _, v := range *p.server.f.voters.Load() {
		if v.prober != p.server {
			v.askWithoutWaiting()
		}
	}
}

// ignoresPings reports whether the server has answered no ping for most of the timeout, and since when. The rest of the
// timeout allows for the pause between two pings.
func (p *prober) ignoresPings() (since time.Duration, silent bool) {
	since = time.Duration(p.pingOpenSince.Load())
	return since, since != 0 && p.f.cfg.Now()-since >= p.f.cfg.Timing.Timeout*3/4
}

// receivedAt is Server.ReceivedAt for a probe that was sent at an instant.
func receivedAt(before, now *topology.Server, sent time.Duration) time.Duration {
	same := func(a, b topology.Replication) bool {
		return a.Heartbeats == b.Heartbeats && a.Received.Equal(b.Received)
	}
	if before.Up() && slices.EqualFunc(before.Replication, now.Replication, same) {
		return before.ReceivedAt
	}
	return sent
}
