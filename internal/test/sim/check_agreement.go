package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// agreement is what A1 remembers about one monitor.
type agreement struct {
	checkedAt time.Duration
	leader    *instance
	// since is when each present difference from the primary monitor was first seen.
	since map[string]time.Duration
}

// agrees checks A1 and A2, every few seconds because views are costly.
func (k *checker) agrees(m *instance) {
	const period = 2 * time.Second
	c, before := k.c, m.agreement
	if c.w.now-before.checkedAt < period {
		return
	}
	m.agreement = agreement{checkedAt: c.w.now, since: map[string]time.Duration{}}
	_, leads := m.Role()
	if leads > 0 {
		k.attributes(m)
	}
	own := m.View()
	shown := own.WithReport()
	k.truthful(m, shown, c.w.now-before.checkedAt > period+m.timing.Lease)
	if leads > 0 || c.opt.Strangers || shown.Report == nil {
		return
	}
	if shown.Report.Known && own.Holder == monitor.HolderNone {
		c.w.fail("A1", "%s shows a report although it sees no primary monitor", m.name)
	}
	for _, l := range c.monitors {
		if l != nil && !l.gone && l.name == shown.Report.Monitor && l.frozen <= c.w.now {
			m.agreement.leader = l
		}
	}
	t := m.timing
	if m.agreement.leader != before.leader || c.w.now-before.checkedAt > period+t.WaitTimeout { // m may have been frozen
		before.since = nil
	}
	// The report settles and travels; a dead leader's locks expire; a reader runs out of patience.
	limit := 3*time.Second + 5*t.Interval + t.WaitTimeout + 4*t.Interval + 2*t.Timeout
	for _, d := range differences(own, shown, m.agreement.leader) {
		since, seen := before.since[d]
		if !seen {
			since = c.w.now
		}
		if m.agreement.since[d] = since; c.w.now-since > limit {
			c.w.fail("A1", "for %v, %s %s (%+v)", c.w.now-since, m.name, d, *shown.Report)
		}
	}
}

// differences compares what a secondary shows with what it knows itself and what the primary monitor, if any, knows.
func differences(own, shown monitor.View, leader *instance) (out []string) {
	if unreadable(shown) {
		return nil // it says that it cannot know
	}
	var known []string
	if leader != nil {
		if v := leader.View(); v.Monitor.Primary {
			known = statements(v)
		}
	}
	shows, knows := statements(shown), statements(own)
	shortened := shown.Report.Known && shown.Report.Reason != ""
	for _, s := range known {
		if !slices.Contains(shows, s) && !shortened {
			out = append(out, "does not show "+s)
		}
	}
	for _, s := range shows {
		if !slices.Contains(known, s) && !slices.Contains(knows, s) {
			out = append(out, "still shows "+s)
		}
	}
	return out
}

func unreadable(v monitor.View) bool {
	return slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool { return f.Code == "report_unreadable" })
}

// statements lists the parts of a view on which monitors must agree.
func statements(v monitor.View) (out []string) {
	for _, f := range v.Faults {
		out = append(out, "the fault "+f.Code+" "+f.Server)
	}
	for _, b := range v.Readiness.Without(readiness.CodeNotChecked, readiness.CodeNoPrimary, readiness.CodeOutage,
		readiness.CodeAutoFailoverOff).Blockers {
		out = append(out, "the blocker "+b.Code+" "+b.Server)
	}
	for _, name := range v.Operations.Joining {
		out = append(out, "the rejoin of "+name)
	}
	if r := v.Operations.Running; r != nil {
		out = append(out, fmt.Sprintf("the %s %s to %s at %q", r.Kind, r.ID, r.To, r.Step))
	}
	onlyHolds := v.Primary != nil && v.Outage != nil && v.Outage.Unconfirmed // other monitors may have a read lease; see A2
	if v.Health == monitor.HealthCritical && !onlyHolds {
		out = append(out, "an outage")
	}
	return out
}

// informed checks that no report stays unreadable after all faults have ended.
func (k *checker) informed() {
	for _, m := range k.c.monitors {
		if v := m.View().WithReport(); !m.gone && unreadable(v) {
			k.c.w.fail("A1", "%s: %s", m.name, v.Report.Reason)
		}
	}
}
