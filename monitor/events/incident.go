package events

import "github.com/lockstep-ha/lockstep/monitor"

// incident passes on the monitor's alarms and all-clears. An outage that has ended too soon for an alarm, and without a
// failover, gets only an all-clear.
func (b *batch) incident() {
	m, d := b.v.Alarm, b.d
	if m.Number != d.last.Alarm.Number && m.Number > 0 {
		name := Alarm
		if m.AllClear {
			name = AllClear
		}
		b.add(name, func(e *Event) { e.Code, e.Server, e.Reason = m.Code, m.Server, m.Text })
	}
	switch {
	case m.Open:
		d.pastOutage = ""
	case d.pastOutage != "" && b.v.Health == monitor.HealthOK:
		b.reason(AllClear, "The cluster is healthy again.\n\n"+d.pastOutage)
		d.pastOutage = ""
	}
}

// alarmIfStandingStill speaks for a monitor that has not finished a tick since its outage began, and so cannot raise the alarm.
func (b *batch) alarmIfStandingStill() {
	if b.now.Sub(b.v.TakenAt) < takeoverTime(b.v.Monitor.Timing) {
		return
	}
	b.reason(Alarm, "The monitor "+b.v.Monitor.Name+" is frozen.\n\n"+outageText(&b.v))
	b.d.pastOutage = "The monitor " + b.v.Monitor.Name + " was frozen, and probes the servers again."
}
