package events

import (
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// pastOutageWait leaves time for the alarm of a problem that an outage has left behind.
const pastOutageWait = 2 * report.FaultGrace

// pastOutage is an outage for which the monitor has raised no alarm, and of which no failover tells.
type pastOutage struct {
	text, summary string
	endedAt       time.Time
	raised        bool
}

// incident passes on the monitor's alarms and all-clears. A past outage joins the next of those, or else gets its own event.
func (b *batch) incident() {
	rest, _ := view.ApartFromMonitors(&b.v)
	switch m, past := b.v.Alarm, &b.d.pastOutage; {
	case m.Number != b.d.last.Alarm.Number && m.Number > 0:
		name := Alarm
		if m.AllClear {
			name = AllClear
		}
		b.add(name, func(e *Event) {
			e.Code, e.Server, e.Summary, e.Reason = m.Code, m.Server, m.Summary, strings.TrimSpace(m.Text+"\n\n"+past.text)
		})
		*past = pastOutage{}
	case past.text == "":
	case b.allClearHeadline() != "":
		b.notify(AllClear, "Resolved: "+past.summary, b.allClearHeadline()+"\n\n"+past.text)
		*past = pastOutage{}
	case rest.Health == view.HealthWarning && !past.raised && b.now.Sub(past.endedAt) >= pastOutageWait:
		b.notify(Alarm, "Needs attention after an outage: "+past.summary,
			"The cluster has had an outage, and is not healthy.\n\n"+past.text+" Run lockstepctl explain")
		past.raised = true
	}
}

// allClearHeadline is "" unless the cluster is healthy, and the monitor will send no all-clear of its own for that.
func (b *batch) allClearHeadline() string {
	switch rest, remains := view.ApartFromMonitors(&b.v); {
	case rest.Health != view.HealthOK, b.v.Alarm.Open && (!b.v.Alarm.OnlyMonitors || remains == ""):
		return ""
	case remains != "":
		return "The servers are healthy again. " + remains
	}
	return "The cluster is healthy again."
}

// alarmIfFrozen speaks for a monitor that finishes no tick, and so cannot raise the alarm.
func (b *batch) alarmIfFrozen() {
	if b.now.Sub(b.v.TakenAt) < takeoverTime(b.v.Monitor.Timing) {
		return
	}
	who := "The monitor " + b.v.Monitor.Name
	frozen := who + " is frozen, and offers no primary"
	b.notify(Alarm, frozen, frozen+".\n\nSee whether its host is overloaded. Otherwise restart the monitor.")
	b.d.pastOutage = pastOutage{text: who + " was frozen, and probes the servers again.", raised: true,
		summary: "the monitor " + b.v.Monitor.Name + " was frozen"}
}

func (b *batch) notify(name, summary, reason string) {
	b.add(name, func(e *Event) { e.Summary, e.Reason = summary, reason })
}
