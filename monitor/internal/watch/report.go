package watch

import (
	"context"
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// reports sends the report of a primary monitor, and reads that report in a secondary. A tick waits for neither.
type reports struct {
	*Parts
	outbox report.Outbox
	inbox  report.Inbox
	// reading is nil unless a read is in progress; reads counts them.
	reading chan report.Delivery
	reads   int
	// gates are those of the last report.
	gates  storedGates
	tenure tenure
}

// storedGates are the blockers that an operator's command sets or clears in the state table.
type storedGates struct{ paused, cooldown bool }

// expectState has the state table read early if a new report contradicts this monitor's copy.
func (r *reports) expectState(reported *report.Report, own *view.OperationsView) {
	r.Store.Pause.Expect(reported.Pause)
	has := func(code string) bool {
		return slices.ContainsFunc(reported.Blockers, func(p report.Problem) bool { return p.Code == code })
	}
	gates := storedGates{has(readiness.CodePaused), has(readiness.CodeCooldown)}
	if gates != r.gates && gates != (storedGates{own.Paused != "", own.Blocked != ""}) {
		r.Store.Invalidate()
	}
	r.gates = gates
}

// exchange sends the report that write makes of a view that has just been built, or attaches the primary monitor's report to that view.
func (r *reports) exchange(
	ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot, v *view.View, write func(*view.View) report.Report,
) {
	if s.Lockless() || fleet.Lacks(ability.Side|ability.Reports) {
		return
	}
	x := report.Exchange{Channel: report.NewChannel(r.Names.Marker, r.Config.ClusterKey), Leads: s.Election.Role != election.Secondary}
	at, leader := majorityHolder(s, r.Rosters)
	r.tenure = r.tenure.after(at >= 0, leader, s.Now)
	if x.Leads {
		r.inbox.Forget()
		own := write(v)
		own.Pause = r.Store.Pause.PostponedVersion()
		x.Own = r.outbox.Update(own, s.Now, max(len(v.Monitors), 1+peerCount(r.Rosters)))
	} else {
		r.outbox = report.Outbox{}
		view.FactsOf(v).Received.Report, view.FactsOf(v).Received.Err = r.receive(ctx, fleet, s, x.Channel, view.HolderName(v))
		view.FactsOf(v).Received.Until, x.Known = s.Now+s.Timing.WaitTimeout, r.inbox.Known()
		view.FactsOf(v).Received.Recent = r.tenure.recent(s.Now, s.Timing)
		if view.FactsOf(v).Received.Report != nil {
			r.expectState(view.FactsOf(v).Received.Report, &v.Operations)
		}
	}
	fleet.SetReport(x)
}

func (r *reports) receive(
	ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot, channel report.Channel, author string,
) (*report.Report, error) {
	select {
	case d := <-r.reading:
		r.reading = nil
		r.inbox.Receive(d, r.Env.Servers, s.Now)
	default:
	}
	leader := r.tenure.instance
	if leader == 0 {
		r.inbox.Forget()
		switch {
		case !r.tenure.held:
			return nil, view.ErrNoLeader
		case Discovering(r.Rosters):
			return nil, report.ErrUnread
		}
		return nil, report.ErrAbsent
	}
	shown, sources, err := r.inbox.Observe(report.Sight{Now: s.Now, Leader: leader, Sources: r.sources(s, fleet.ReportSignals(), leader),
		Members: r.Env.Servers, Patience: 4*s.Timing.Interval + 2*s.Timing.Timeout})
	if len(sources) > 0 && r.reading == nil {
		from, done := r.nextSource(s, sources), make(chan report.Delivery, 1)
		r.reading = done
		task.Go(ctx, func() {
			ctx := allowance.For(ctx, allowance.Safety)
			packed, err := channel.Fetch(from.Holder, func(sql string) ([]sqlrows.Table, error) {
				return fleet.Look(ctx, from.Server, sql)
			})
			done <- report.Delivery{Leader: leader, Author: author, Packed: packed, Err: err}
		})
	}
	return shown, err
}

// sources returns the signals of the sessions with which the primary monitor holds server locks.
func (r *reports) sources(s *snapshot.Snapshot, signals map[string]report.Signal, leader uint32) (out []report.Source) {
	for i := range s.Servers {
		l, signal := s.Rows[i].ServerLock, signals[s.Servers[i].Name]
		peer, _ := r.Rosters[i].On(signal.Holder)
		if l.State == locks.Other && l.Holder.ConnectionID == signal.Holder && peer.Instance == leader {
			out = append(out, report.Source{Server: s.Servers[i].Name, Signal: signal})
		}
	}
	return out
}

// nextSource takes the servers in turn. Monitors start at different servers, by their connection IDs.
func (r *reports) nextSource(s *snapshot.Snapshot, sources []report.Source) report.Source {
	r.reads++
	offset := int(s.Rows[s.Index(sources[0].Server)].Session & 0xffff)
	return sources[(r.reads+offset)%len(sources)]
}
