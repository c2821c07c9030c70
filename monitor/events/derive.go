package events

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Deriver finds the events between successive views of one monitor. Its zero value
// begins with a cluster of which nothing is known. It is for one goroutine.
type Deriver struct {
	begun bool
	last  view.View
	// primary is the server that was offered last.
	primary string
	// lost is true if primary_lost has been raised since. plannedAt is the last view of a switchover under way.
	lost      bool
	plannedAt time.Time
	// tick is that of the last view, and probeAgeMS the age of its oldest probe when the view was new.
	tick       uint64
	probeAgeMS int64
	// excusedUntil follows a change of the primary or of the primary monitor.
	excusedUntil time.Time
	outage       outageAlarm
	servers      map[string]*serverAlarms
	pastOutage   pastOutage
	discards     discards
	// faults are those of the last view, and those that have been raised and not cleared.
	faults []faultAlarm
	ops    map[string]string // outcome by id
	// endedAsPrimary has the operations whose end this monitor saw as the primary monitor. Their event can wait beyond that role.
	endedAsPrimary map[string]bool
	seq            int
	run            string
}

// Next returns what has happened since the view before. Views before the first tick
// say nothing.
func (d *Deriver) Next(v view.View, ops []operation.Record) []Event {
	if !d.begun && v.Tick == 0 {
		return nil
	}
	if !d.begun {
		d.begun, d.ops, d.endedAsPrimary, d.discards.files = true, map[string]string{}, map[string]bool{}, map[string]string{}
		d.run = time.Now().UTC().Format("20060102T150405.000")
		d.last = view.View{Servers: v.Servers} // as found: no news
		if !v.Alarm.Open {
			d.last.Alarm = v.Alarm
		}
	}
	b := batch{d: d, v: v, ops: ops, now: d.timeOf(v), formerPrimary: d.primary}
	b.monitor()
	b.operations(true)
	b.offered()
	b.operations(false)
	if v.Tick > 0 { // the view of a monitor that stops says nothing of servers
		b.outage()
		b.noteExcuses()
		b.servers()
		b.automatic()
		b.faults()
		b.incident()
		d.last = v
	} else {
		d.last.Primary, d.last.Monitor = v.Primary, v.Monitor
	}
	b.tellDiscards()
	return b.out
}

// timeOf is the time at which a view was read. If the monitor stands still, only the ages of its probes advance.
func (d *Deriver) timeOf(v view.View) time.Time {
	var age int64
	for _, s := range v.Servers {
		age = max(age, s.ProbeAgeMS)
	}
	if v.Tick != d.tick {
		d.tick, d.probeAgeMS = v.Tick, age
	}
	return v.TakenAt.Add(time.Duration(age-d.probeAgeMS) * time.Millisecond)
}

// batch collects the events of one view.
type batch struct {
	d   *Deriver
	v   view.View
	ops []operation.Record
	now time.Time
	// formerPrimary is the server that was offered last before this view.
	formerPrimary string
	out           []Event
}

func (b *batch) add(name string, set func(e *Event)) {
	b.d.seq++
	e := Event{
		ID:   fmt.Sprintf("%s-%s-%s-%d", b.v.Monitor.Name, b.v.Cluster, b.d.run, b.d.seq),
		Name: name, Cluster: b.v.Cluster, Time: time.Now().UTC(), Monitor: b.v.Monitor.Name, PrimaryMonitor: b.v.Monitor.Primary, Primary: b.v.Primary,
	}
	set(&e)
	e.ServerAddress, e.FromAddress, e.ToAddress = b.address(e.Server), b.address(e.From), b.address(e.To)
	b.out = append(b.out, e)
}

func (b *batch) address(name string) string {
	for _, s := range b.v.Servers {
		if s.Name == name && name != "" {
			return s.Address
		}
	}
	return ""
}

func (b *batch) reason(name, text string) { b.add(name, func(e *Event) { e.Reason = text }) }

func (b *batch) monitor() {
	was, is := b.d.last.Monitor, b.v.Monitor
	switch {
	case is.Primary && !was.Primary:
		b.reason(MajorityGained, is.Reason)
	case !is.Primary && was.Primary:
		b.reason(MajorityLost, is.Reason)
	}
	if is.Role == election.Primary && was.Role != election.Primary {
		b.reason(MonitorSettled, is.Reason)
	}
}

func (b *batch) offered() {
	d := b.d
	is, planned := b.v.Primary, b.planned()
	change := func(name, from, to string) {
		b.add(name, func(e *Event) {
			e.From, e.To, e.Reason = from, to, b.v.Reason
			if e.Server = to; to == "" {
				e.Server = from
			}
		})
	}
	switch {
	case is == nil && d.primary != "" && !d.lost && !planned:
		change(PrimaryLost, d.primary, "")
		d.lost = true
	case is != nil && d.primary != "" && d.primary != is.Name:
		change(PrimaryChanged, d.primary, is.Name)
	case is != nil && (d.primary == "" || d.lost):
		change(PrimaryFound, "", is.Name)
	}
	if is != nil {
		d.primary, d.lost = is.Name, false
	}
}

// planned reports whether the last primary is merely being switched over. That lasts an interval longer than the
// switchover shows, for the next publication, and only while the server answers.
func (b *batch) planned() bool {
	v, d := &b.v, b.d
	run, timing := v.Operations.Running, v.Monitor.Timing
	if v.Drain != nil || (run != nil && run.Kind == operation.Switchover && v.Monitor.Primary) {
		d.plannedAt = v.TakenAt
	}
	answers := slices.ContainsFunc(v.Servers, func(s view.ServerView) bool {
		return s.Name == d.primary && s.ReadOnly != nil && s.ProbeAgeMS < timing.IntervalMS+timing.TimeoutMS
	})
	return answers && !d.plannedAt.IsZero() && v.TakenAt.Sub(d.plannedAt).Abs().Milliseconds() < timing.IntervalMS
}

// operations compares the history: the beginnings first, then, after what has become
// of the primary, the ends.
func (b *batch) operations(beginnings bool) {
	for _, r := range slices.Backward(b.ops) { // the oldest first
		name := strings.ReplaceAll(string(r.Kind), "-", "_")
		tell := func(suffix, reason string) {
			b.add(name+suffix, func(e *Event) {
				e.Operation, e.From, e.To, e.Server, e.Reason = r.ID, r.From, r.To, r.To, reason
				if suffix != "_started" {
					e.Outcome, e.PrimaryMonitor = r.Outcome, b.d.endedAsPrimary[r.ID]
				}
				if suffix == "_done" {
					e.Summary = doneSummary(r)
				}
			})
		}
		before, known := b.d.ops[r.ID]
		switch {
		case beginnings && !known:
			b.d.ops[r.ID] = operation.Running
			tell("_started", r.Reason)
		case !beginnings && before == operation.Running && r.Outcome != operation.Running:
			b.d.endedAsPrimary[r.ID] = b.d.endedAsPrimary[r.ID] || b.v.Monitor.Primary
			retried, mayRetry := b.retriedByStopHook(r)
			if mayRetry || b.awaitsVerdict(r) {
				continue
			}
			b.d.ops[r.ID] = r.Outcome
			b.noteDiscard(r)
			switch {
			case retried: // the last attempt tells the outcome
			case r.Outcome == operation.Done:
				tell("_done", b.story(r))
			case r.Kind == operation.Rejoin && r.Outcome == operation.Cancelled: // it has given way to healing, whose events follow
			default:
				tell("_failed", b.story(r))
			}
		}
	}
	for id := range b.d.ops {
		if !slices.ContainsFunc(b.ops, func(r operation.Record) bool { return r.ID == id }) {
			delete(b.d.ops, id) // the history is bounded
			delete(b.d.endedAsPrimary, id)
		}
	}
}

func (b *batch) servers() {
	for _, s := range b.v.Servers {
		i := slices.IndexFunc(b.d.last.Servers, func(o view.ServerView) bool { return o.Name == s.Name })
		if i < 0 {
			continue
		}
		was := b.d.last.Servers[i]
		tell := func(name string, reason string) {
			b.add(name, func(e *Event) { e.Server, e.Reason = s.Name, reason })
		}
		label := func(l, on, off, reason string) {
			before, now := slices.Contains(was.StateWithoutAvoided(), l), slices.Contains(s.StateWithoutAvoided(), l)
			switch {
			case now && !before:
				tell(on, reason)
			case before && !now:
				tell(off, reason)
			}
		}
		b.reachability(s, tell)
		b.absence(s, tell)
		lag := ""
		if s.LagMS != nil {
			lag = fmt.Sprintf("%v behind", time.Duration(*s.LagMS)*time.Millisecond)
		}
		label(topology.LabelLagging, ReplicaLagging, ReplicaCaughtUp, lag)
		label(topology.LabelMaintenance, MaintenanceSet, MaintenanceCleared, strings.TrimSpace(s.Maintenance.Suffix()))
		label(topology.LabelDrained, DrainSet, DrainCleared, "")
		b.replication(s, tell)
	}
}

func (b *batch) automatic() {
	was, is := b.d.last.Operations, b.v.Operations
	flip := func(before, now bool, on, off, reason string) {
		switch {
		case now && !before:
			b.reason(on, reason)
		case before && !now:
			b.reason(off, "")
		}
	}
	flip(was.Failed, is.Failed, PrimaryFailed, PrimaryRecovered, is.Pending)
	flip(was.Paused != "", is.Paused != "", Paused, Resumed, is.Paused)
	flip(was.Blocked != "", is.Blocked != "", FailoverBlocked, FailoverUnblocked, is.Blocked)
}
