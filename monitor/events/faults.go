package events

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

func hasFault(list []view.FaultView, f view.FaultView) bool {
	return slices.ContainsFunc(list, func(o view.FaultView) bool { return o.Code == f.Code && o.Server == f.Server })
}

// codeTooFewServers is the fault of a monitor that cannot be the primary monitor.
const codeTooFewServers = "too_few_servers"

// faultAlarm is what is remembered of a fault with one code and server.
type faultAlarm struct {
	alarm
	fault view.FaultView
	since time.Time
}

func indexOfFault(list []faultAlarm, f view.FaultView) int {
	return slices.IndexFunc(list, func(a faultAlarm) bool { return a.fault.Code == f.Code && a.fault.Server == f.Server })
}

// faults raises the faults that nothing holds back, and clears only those that it has raised.
func (b *batch) faults() {
	var kept []faultAlarm
	for _, f := range b.v.Faults {
		if indexOfFault(kept, f) < 0 {
			kept = append(kept, b.raiseFault(f))
		}
	}
	for _, a := range b.d.faults {
		switch f := a.fault; {
		case !a.raised, hasFault(b.v.Faults, f):
		case isDown(&b.v, f.Server), isRestarting(&b.v, f.Server): // the fault may only be out of sight
			kept = append(kept, a)
		default:
			b.add(FaultCleared, func(e *Event) {
				e.Code, e.Server, e.Reason = f.Code, f.Server, "This fault has ended: "+f.Text
				if f.Code == codeTooFewServers { // it has ended before the takeover, even if one view shows both
					e.PrimaryMonitor = a.raisedAsPrimary
				}
			})
		}
	}
	b.d.faults = kept
}

func (b *batch) raiseFault(f view.FaultView) faultAlarm {
	a := faultAlarm{since: b.now}
	if i := indexOfFault(b.d.faults, f); i >= 0 {
		a = b.d.faults[i]
	}
	a.fault = f
	switch {
	case !a.due(&b.v), b.excused(f.Server, f.Code), restatesNotJoined(&b.v, f):
	case b.mayPass(f) && b.now.Sub(a.since) < repairTime:
	default:
		a.raise(&b.v)
		b.add(FaultRaised, func(e *Event) {
			e.Code, e.Server, e.Reason = f.Code, f.Server, topology.Fault{Text: f.Text, Remedy: f.Remedy}.String()
		})
	}
	return a
}

// mayPass reports whether a fault is likely to end by itself: a rejoin may start a channel, and a restart disturbs other servers too.
func (b *batch) mayPass(f view.FaultView) bool {
	if b.d.outage.raised || report.Is(f.Code, report.NeverPlanned) {
		return false
	}
	restarting := slices.ContainsFunc(b.v.Servers, func(s view.ServerView) bool { return s.Restarting })
	return restarting || report.Is(f.Code, report.MayPass)
}

// restatesNotJoined reports whether a fault says only that threads are stopped, while another says why they stay so.
func restatesNotJoined(v *view.View, f view.FaultView) bool {
	if f.Code != topology.CodeNotReplicating || !hasFault(v.Faults, view.FaultView{Code: snapshot.CodeNotJoined, Server: f.Server}) {
		return false
	}
	failed := func(r view.ReplicationView) bool { return r.IOError+r.SQLError != "" }
	return !slices.ContainsFunc(v.Servers, func(s view.ServerView) bool {
		return s.Name == f.Server && slices.ContainsFunc(s.Replication, failed)
	})
}
