package backend

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/locks"
)

// reporting is one session's part in passing on the primary monitor's report.
type reporting struct {
	writer report.Writer
	// asked is what the running probe looks for.
	asked report.Signal
}

// SetReport sets the report that the following probes write or look for. It is for package monitor.
func (f *Fleet) SetReport(x report.Exchange) { f.exchange.Store(&x) }

// ReportSignals returns what the last probes have found of another monitor's report, by server. It is for package monitor.
func (f *Fleet) ReportSignals() map[string]report.Signal {
	out := make(map[string]report.Signal, len(f.probers))
	for _, p := range f.probers {
		p.mu.Lock()
		out[p.srv.Name] = p.signal
		p.mu.Unlock()
	}
	return out
}

// reportColumns ask whether the report of the server lock's holder has changed.
func (p *prober) reportColumns(last locks.Row) []string {
	x, holder := p.f.exchange.Load(), last.ServerLock.Holder
	if x == nil || last.ServerLock.State != locks.Other || !holder.Trusted {
		return nil
	}
	p.reporting.asked = report.Signal{Holder: holder.ConnectionID, Known: x.Known}
	return []string{x.SignalColumn(holder.ConnectionID) + " AS r_state"}
}

func (p *prober) readReportSignal(answer sqlrows.Row) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.signal = report.Signal{}
	if state, found, _ := answer.Uint("r_state"); found && state <= uint64(report.Changed) {
		p.signal = p.reporting.asked
		p.signal.State = report.State(state)
	}
}

// queryWithReport sends a probe. If write is true, a change of the report shares its round trip.
func (p *prober) queryWithReport(ctx context.Context, probe string, write bool) ([]sqlrows.Table, error) {
	statements := ""
	if x := p.f.exchange.Load(); x != nil && write {
		statements = p.reporting.writer.Statements(*x)
	}
	if statements == "" {
		return p.queryWithStatus(ctx, probe)
	}
	tables, err := p.queryWithStatus(ctx, statements+probe)
	p.reporting.writer.Done(len(tables) > 0)
	if len(tables) == 0 && survives(err) { // a refused report must not cost the vote
		return p.queryWithStatus(ctx, probe)
	}
	return tables, err
}
