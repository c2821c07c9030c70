package monitor

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/internal/watch"
)

// restartOverlap is how long the old and the new process of one daemon may run side by side, as when a container is replaced.
const restartOverlap = time.Minute

// spares notices that a cluster which has had several monitors that can fail over has lost all but one. Every monitor runs the timers,
// so that a takeover does not restart them. Secondaries show the fault from the primary monitor's report. A passive monitor reads
// it from the row, because lockstepctl --direct uses no report.
type spares struct {
	// able are the names of the monitors that can fail over, as they were last known.
	able    []string
	counted bool
	// together is how long there have been several without a break, and apart how long there have not since they were last steady.
	together, apart, observedAt time.Duration
	// unstored is set if this monitor knows that the cluster has had spares, and the row does not say so yet.
	unstored bool
	// outlives is set if this monitor has led beside a spare with another name. If that spare goes first, it was no successor.
	outlives bool
	warns    bool
}

// ableMonitors returns the names of the monitors that can fail over, and whether the list is good enough to tell one from several.
func ableMonitors(v *View, discovering bool) (names []string, known bool) {
	for _, m := range v.Monitors {
		if m.AutoFailover && m.Operates {
			names = append(names, m.Name)
		}
	}
	// A monitor that sees a majority shares a server with every monitor that could win one.
	seesMajority := v.Holder == HolderCanFailOver || v.Holder == HolderCannotFailOver
	return names, len(names) > 1 || seesMajority && !discovering
}

// observe takes in the monitors of a tick, and returns what the row should say.
func (sp *spares) observe(s *snapshot.Snapshot, able []string, known bool, row store.Spares) store.Spares {
	elapsed := min(s.Now-sp.observedAt, s.Timing.Lease) // a frozen monitor has seen nothing
	sp.observedAt = s.Now
	if known {
		sp.able, sp.counted = able, true
	}
	switch {
	case !known:
	case len(able) > 1:
		sp.together += elapsed
		differ := slices.ContainsFunc(able, func(name string) bool { return name != able[0] })
		sp.outlives = sp.outlives || differ && s.Election.Role == election.Primary
		// The sessions of a dead process last until wait_timeout.
		if sp.together >= max(report.SteadyAfter, 2*s.Timing.WaitTimeout) {
			sp.apart, row.Lost = 0, false
			sp.unstored = sp.unstored || sp.together >= restartOverlap
		}
	default:
		sp.unstored, sp.outlives, sp.together = sp.unstored || sp.outlives, false, 0
		if row.Had || sp.unstored {
			sp.apart += elapsed
		} else {
			sp.apart = 0
		}
	}
	sp.unstored = sp.unstored && !row.Had
	row.Had = row.Had || sp.unstored
	row.Lost = row.Lost || row.Had && sp.apart >= report.RestartGrace
	return row
}

// none reports whether no monitor is known that could take over from the last one.
func (sp *spares) none() bool { return sp.counted && len(sp.able) < 2 }

// addSpares adds the note or the fault of a cluster that has lost its spare monitors.
func (p *parts) addSpares(v *View, s *snapshot.Snapshot) {
	sp := &p.spares
	if sp.warns = false; p.RoutingOnly || s.Lockless() {
		return
	}
	able, known := ableMonitors(v, watch.Discovering(p.Rosters))
	row := sp.observe(s, able, known, p.Store.Spares.Get())
	if s.Election.Role == election.Primary && !p.Store.Unknown(s) && !p.Runner.Moving() {
		p.Store.Spares.Set(row)
	}
	if !row.Had || !sp.none() {
		return
	}
	text := report.SparesLostText + ": no monitor that can fail over is left"
	if len(sp.able) == 1 {
		text = report.SparesLostText + ": " + sp.able[0] + " is the only monitor left that can fail over"
	}
	if !v.Monitor.Primary {
		row = p.Store.Spares.Get()
	}
	switch {
	case !row.Lost:
		v.Notes = append(v.Notes, text+"; this becomes a warning after ten minutes")
	case v.Monitor.Primary, p.Config.Passive:
		sp.warns = true
		v.Faults = append(v.Faults, FaultView{Code: report.CodeLastMonitor, Text: text, Remedy: sparesRemedy(p.Store.AwaitsAck())})
	}
}

func sparesRemedy(othersFirst bool) string {
	const start = "start lockstepd on another host, and leave auto_failover on there. "
	if othersFirst {
		return start + "If the other monitors are gone for good, run lockstepctl ack twice: " +
			"the first time acknowledges only the last failover and what it has left to check"
	}
	return start + "If the other monitors are gone for good, acknowledge that: lockstepctl ack"
}

// acceptLostSpares makes the cluster one that has never had spares.
func (p *parts) acceptLostSpares() {
	p.spares = spares{able: p.spares.able, counted: true, observedAt: p.spares.observedAt}
	p.Store.Spares.Set(store.Spares{})
}
