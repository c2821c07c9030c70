package planning

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
)

// eventKnowledge is what is known about the scheduled events of the former primary. The best source comes first.
type eventKnowledge struct {
	// enabled are the events that this run has found enabled there; nil if it has not asked.
	enabled []dialect.Event
	// wanted is what the intent of a switchover says; nil if nothing.
	wanted *reconcile.Events
	// recorded is what a monitor last saw on a primary, which need not be the server former.
	recorded reconcile.EventRecord
	former   string
}

// eventChoice is what to do with the events that replication has disabled on a new primary.
type eventChoice struct {
	enable []dialect.Event
	// left names those that were disabled on the former primary.
	left     []string
	warnings []string
}

// choose leaves an event disabled unless it is known to have been enabled: a missed run can be made up for.
func (k eventKnowledge) choose(events []reconcile.Event) (c eventChoice) {
	var overdue, altered, unknown, omitted []dialect.Event
	waiting, ran := eventSet(mariadb.ToEnable(plainEvents(events), nil)), eventSet(k.enabled)
	for _, e := range events {
		id, past := [2]string{e.Schema, e.Name}, k.recorded.Past(e, k.former)
		switch {
		case !waiting[id]:
		case ran[id], k.enabled == nil && k.wanted != nil && !slices.Contains(k.wanted.Disabled, id):
			c.enable = append(c.enable, e.Event)
		case k.enabled != nil, k.wanted != nil, past == reconcile.EventDisabled:
			c.left = append(c.left, e.Schema+"."+e.Name)
		case e.Overdue:
			overdue = append(overdue, e.Event)
		case past == reconcile.EventAltered:
			altered = append(altered, e.Event)
		case past == reconcile.EventUnknown:
			unknown = append(unknown, e.Event)
		case past == reconcile.EventOmitted:
			c.enable, omitted = append(c.enable, e.Event), append(omitted, e.Event)
		default:
			c.enable = append(c.enable, e.Event)
		}
	}
	c.warnOfDisabled(overdue, "they are overdue and may have run on the former primary")
	c.warnOfDisabled(altered, "they may have changed since they were last recorded")
	c.warnOfDisabled(unknown, "their status on the former primary is unknown")
	if len(omitted) > 0 {
		c.warnings = append(c.warnings, "these events are enabled, although they are newer than the record of an earlier release: "+
			eventNames(omitted)+"; disable those that must not run")
	}
	return c
}

// warnOfDisabled names the definer in the remedy, because ALTER EVENT would otherwise give the event the operator's privileges.
func (c *eventChoice) warnOfDisabled(events []dialect.Event, why string) {
	if len(events) == 0 {
		return
	}
	c.warnings = append(c.warnings, fmt.Sprintf("these events are left disabled, because %s: %s; "+
		"enable those that should run, each with its own definer, as in ALTER DEFINER=%s EVENT %s ENABLE",
		why, eventNames(events), events[0].DefinerSQL(), events[0].NameSQL()))
}

func eventNames(events []dialect.Event) string {
	names := make([]string, len(events))
	for i, e := range events {
		names[i] = e.Schema + "." + e.Name
	}
	return some(names, ", ")
}

func plainEvents(events []reconcile.Event) []dialect.Event {
	plain := make([]dialect.Event, len(events))
	for i, e := range events {
		plain[i] = e.Event
	}
	return plain
}

func eventSet(events []dialect.Event) map[[2]string]bool {
	set := map[[2]string]bool{}
	for _, e := range events {
		set[[2]string{e.Schema, e.Name}] = true
	}
	return set
}
