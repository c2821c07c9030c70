package monitor

import (
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// deliveryTime is how long hooks get to send a message before it is stored as sent. If the monitor dies sooner, its successor repeats it.
const deliveryTime = 2 * time.Second

// alarms decides the events alarm and all_clear, from what lockstepctl status shows.
type alarms struct {
	*parts
	// shared is the cluster's incident. Only the primary monitor reports it, but every monitor runs its timers, so that a
	// takeover does not restart a grace. own is for what a secondary sees and no primary monitor will report.
	shared, own report.Alarm
	// stored is the row as it was last read or set.
	stored report.Incident
	leads  bool

	last               report.Message
	sentAt, observedAt time.Duration
}

// review completes a view that has its report.
func (a *alarms) review(v *View, s *snapshot.Snapshot) {
	if a.RoutingOnly {
		return
	}
	elapsed := min(s.Now-a.observedAt, s.Timing.Lease) // a frozen monitor has seen nothing
	a.observedAt = s.Now
	a.followRole(v.Monitor.Primary)

	status := view.ForAlarm(v)
	all := status.ListConcerns()
	alarm, concerns := &a.shared, status.SharedConcerns(all)
	a.shared.Observe(status.SituationOf(concerns), elapsed)
	if !a.leads {
		alarm, concerns = &a.own, status.OwnConcerns(all, a.shared.News() >= 0, a.own.Incident.Outage)
		a.own.Observe(status.SituationOf(concerns), elapsed)
	}
	if message, due := status.NextMessage(alarm, concerns); due {
		message.Number = a.last.Number + 1
		a.last, a.sentAt = message, s.Now
	}
	v.Alarm = a.last
	v.Alarm.Open, v.Alarm.OnlyMonitors = alarm.Incident.Open(), report.Is(alarm.Incident.Code, report.OfMonitors)
	a.saveIncident(s)
}

// followRole takes in what other primary monitors have stored, and moves the duty of the all-clear with the role.
func (a *alarms) followRole(leads bool) {
	if row := a.Store.Incident.Get(); a.Store.Incident.Known() && !row.Equal(a.stored) {
		sentUnstored := a.leads && a.shared.Incident.At.After(row.At) && !a.shared.Incident.At.Equal(a.stored.At)
		if a.stored = row; !sentUnstored {
			a.shared.Adopt(row)
		}
	}
	switch {
	case leads && !a.leads:
		a.shared.Adopt(a.stored)
		a.shared.TakeOver(&a.own)
		a.own = report.Alarm{}
	case !leads && a.leads && !a.shared.Incident.At.Equal(a.stored.At): // no successor knows of the last alarm
		a.own.TakeOver(&a.shared)
	}
	a.leads = leads
}

// saveIncident adds no write to a failover or a switchover.
func (a *alarms) saveIncident(s *snapshot.Snapshot) {
	mayWrite := s.Election.Role == election.Primary && a.Store.Persistent() && !a.Store.Unknown(s) && !a.Runner.Moving()
	if mayWrite && s.Now-a.sentAt >= deliveryTime && !a.shared.Incident.Equal(a.stored) {
		a.stored = a.shared.Incident
		a.Store.Incident.Set(a.stored)
	}
}
