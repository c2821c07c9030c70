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

// choose leaves an event disabled if a late statement may have disabled it: a missed run can be made up for.
func (k eventKnowledge) choose(events []reconcile.Event) (c eventChoice) {
	var unknown, altered []string
	waiting, ran := eventSet(mariadb.ToEnable(plainEvents(events), nil)), eventSet(k.enabled)
	for _, e := range events {
		id, name, past := [2]string{e.Schema, e.Name}, e.Schema+"."+e.Name, k.recorded.Past(e, k.former)
		switch {
		case !waiting[id]:
		case ran[id], k.enabled == nil && k.wanted != nil && !slices.Contains(k.wanted.Disabled, id):
			c.enable = append(c.enable, e.Event)
		case k.enabled != nil, k.wanted != nil, past == reconcile.EventDisabled:
			c.left = append(c.left, name)
		case e.Overdue:
			c.warnings = append(c.warnings,
				fmt.Sprintf("the event %s is overdue and may have run on the former primary: it is left disabled", name))
		case past == reconcile.EventAltered:
			altered = append(altered, name)
		case past == reconcile.EventUnknown:
			c.enable, unknown = append(c.enable, e.Event), append(unknown, name)
		default:
			c.enable = append(c.enable, e.Event)
		}
	}
	if len(altered) > 0 {
		c.warnings = append(c.warnings, "these events are left disabled, because they may have changed since they were last recorded: "+
			some(altered, ", ")+"; enable those that should run")
	}
	if len(unknown) > 0 {
		c.warnings = append(c.warnings, "these events are enabled, although their status on the former primary is unknown: "+
			some(unknown, ", ")+"; disable those that must not run")
	}
	return c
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
