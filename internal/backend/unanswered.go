package backend

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/topology"
)

// unansweredFor is how long the fault stays after the last such connection. The stalls recur, with short gaps.
const unansweredFor = 10 * time.Second

// primaryLoginInterval is how often the primary monitor logs in to the primary.
const primaryLoginInterval = 3 * time.Second

// watchLogins starts a login if one is due. Established connections do not show that a server lets no client in.
func (p *prober) watchLogins() {
	if server, _ := p.snapshot(); !server.Up() || p.f.cfg.Now() < time.Duration(p.nextLoginAt.Load()) {
		return
	}
	p.nextLoginAt.Store(math.MaxInt64)
	p.f.wg.Go(func() {
		pause := primaryLoginInterval
		if err := p.timeLogin(p.f.ctx); err != nil && classify(err, false) == topology.AccessDenied {
			pause = loginTestInterval // servers may lock an account after failed logins
		}
		p.nextLoginAt.Store(int64(p.f.cfg.Now() + pause))
	})
}

func (p *prober) timeLogin(ctx context.Context) error {
	timeout, began := p.f.cfg.Timing.Timeout, p.f.cfg.Now()
	queued, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	t, err := p.awaitTurn(queued, allowance.Check)
	if err != nil {
		if p.loginHangs.Load() { // the earlier login still has the turn
			p.noteUnanswered(began)
		}
		return err
	}
	defer t.release()
	began = p.f.cfg.Now()
	err = LogIn(ctx, t.through(p.srv), timeout)
	if p.loginHangs.Store(false); err != nil {
		p.noteUnanswered(began)
	}
	return err
}

// noteUnanswered takes in a connection attempt that has failed. It counts if the attempt waited for the whole timeout
// while the established connection kept answering: a server or a monitor that stands still answers neither.
func (p *prober) noteUnanswered(began time.Duration) {
	server, _ := p.snapshot()
	now, timeout := p.f.cfg.Now(), p.f.cfg.Timing.Timeout
	waited := now-began >= timeout*9/10 && now-began < 2*timeout
	if waited && server.Up() && server.SeenAt > began+timeout/10 {
		p.unansweredAt.Store(int64(now))
		p.loginHangs.Store(true)
	}
}

func (p *prober) unansweredFaults() []topology.Fault {
	at := time.Duration(p.unansweredAt.Load())
	if at == 0 || p.f.cfg.Now()-at > unansweredFor {
		return nil
	}
	return []topology.Fault{{Code: "no_new_connections",
		Text: fmt.Sprintf("%s answers on existing connections, but has not answered a new one within %v: clients cannot connect",
			p.srv.Name, p.f.cfg.Timing.Timeout),
		Remedy: "look for a binary log reader that uses the server_id of a replica (SHOW PROCESSLIST, and the error log), " +
			"slow name resolution (skip_name_resolve), a full thread pool or a firewall"}}
}
