package events

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

func hasFault(list []monitor.FaultView, f monitor.FaultView) bool {
	return slices.ContainsFunc(list, func(o monitor.FaultView) bool { return o.Code == f.Code && o.Server == f.Server })
}

// faults raises each fault once for its code and server, and clears only those that it has raised.
func (b *batch) faults() {
	tell := func(name string, f monitor.FaultView, reason string) {
		b.add(name, func(e *Event) { e.Code, e.Server, e.Reason = f.Code, f.Server, reason })
	}
	var raised []monitor.FaultView
	since := map[report.Subject]time.Time{}
	for _, f := range b.v.Faults {
		subject := report.Subject{Code: f.Code, Server: f.Server}
		since[subject] = cmp.Or(b.d.faultSince[subject], b.now)
		switch {
		case hasFault(raised, f):
		case hasFault(b.d.faults, f):
			raised = append(raised, f)
		case b.excused(f.Server, f.Code), restatesNotJoined(&b.v, f):
		case b.mayPass(f) && b.now.Sub(since[subject]) < repairTime:
		default:
			raised = append(raised, f)
			tell(FaultRaised, f, topology.Fault{Text: f.Text, Remedy: f.Remedy}.String())
		}
	}
	for _, f := range b.d.faults {
		switch {
		case hasFault(raised, f):
		case isDown(&b.v, f.Server), isRestarting(&b.v, f.Server): // the fault may only be out of sight
			raised = append(raised, f)
		default:
			tell(FaultCleared, f, "This fault has ended: "+f.Text)
		}
	}
	b.d.faults, b.d.faultSince = raised, since
}

// mayPass reports whether a fault is likely to end by itself: a rejoin may start a channel, and a restart disturbs other servers too.
func (b *batch) mayPass(f monitor.FaultView) bool {
	if b.d.outage.raised || slices.Contains(neverPlanned, f.Code) {
		return false
	}
	restarting := slices.ContainsFunc(b.v.Servers, func(s monitor.ServerView) bool { return s.Restarting })
	return restarting || f.Code == topology.CodeNotReplicating
}

// restatesNotJoined reports whether a fault says only that threads are stopped, while another says why they stay so.
func restatesNotJoined(v *monitor.View, f monitor.FaultView) bool {
	if f.Code != topology.CodeNotReplicating || !hasFault(v.Faults, monitor.FaultView{Code: snapshot.CodeNotJoined, Server: f.Server}) {
		return false
	}
	failed := func(r monitor.ReplicationView) bool { return r.IOError+r.SQLError != "" }
	return !slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool {
		return s.Name == f.Server && slices.ContainsFunc(s.Replication, failed)
	})
}
