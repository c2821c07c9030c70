package backend

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// fencing reports whether a new connection must set the server read-only.
func (p *prober) fencing() bool { return p.f.cfg.Now() < time.Duration(p.fenceUntil.Load()) }

// fence is what a new connection sends first, "" for nothing. It uses the dialect that the server had last.
func (p *prober) fence() string {
	if !p.fencing() {
		return ""
	}
	p.mu.Lock()
	d := dialect.Of(p.server)
	p.mu.Unlock()
	return locks.TakeStatement(p.names, p.f.cfg.Timing.WaitTimeout) + ";SELECT @@global.read_only AS " + foundColumn + ";" +
		d.FenceIfHeld(p.f.cfg.Timing.FenceWait())
}

// foundColumn is read_only before the fence. Reading it in the same request costs no round trip.
const foundColumn = "found_read_only"

// foundWritable reads the answer to the fence.
func foundWritable(tables []sqlrows.Table) bool {
	return slices.ContainsFunc(tables, func(t sqlrows.Table) bool {
		return len(t.Rows) > 0 && mariadb.ReadOnly(t.Row(0).String(foundColumn)) == topology.No
	})
}

// retryFence repeats a refused fence in the dialect of the new session: the server may have been upgraded, or never
// seen before. A fence that timed out is left to the monitor's next step. The error is that of a broken connection.
func (p *prober) retryFence(ctx context.Context) error {
	s := p.sess
	if s.fenceErr == nil || mariadb.GaveUpWaiting(Code(s.fenceErr)) || !p.fencing() {
		return nil
	}
	_, s.fenceErr = s.Query(ctx, s.dialect.FenceIfHeld(p.f.cfg.Timing.FenceWait()))
	if s.fenceErr != nil && Code(s.fenceErr) == 0 {
		return fmt.Errorf("fence: %w", s.fenceErr)
	}
	return nil
}

// fenceFaults reports a refused fence until the server is read-only or published as the primary.
func (p *prober) fenceFaults(server topology.Server, row locks.Row) []topology.Fault {
	if server.ReadOnly == topology.Yes || row.PrimaryLock.Holder.Trusted {
		p.sess.fenceErr = nil
	}
	if p.sess.fenceErr == nil {
		return nil
	}
	name, err := p.srv.Name, p.sess.fenceErr
	f := topology.Fault{
		Code:   "fence_failed",
		Text:   fmt.Sprintf("%s came back writable and could not be set read-only, so clients can write to it: %v", name, err),
		Remedy: "SET GLOBAL read_only=1 on " + name + ", and check the monitor's privileges with lockstepctl check",
	}
	if mariadb.GaveUpWaiting(Code(err)) {
		f.Text = fmt.Sprintf("%s is not read-only yet, because commits or statements there have not finished: %v", name, err)
		f.Remedy = "if this lasts, follow the remedy of not_read_only; do not KILL commits that wait for a semi-sync acknowledgement"
	}
	return []topology.Fault{f}
}
