package planning

import (
	"errors"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// alterEvents is the kind of step that enables or disables the scheduled events of a server.
type alterEvents struct {
	dialect dialect.Dialect
	enable  bool
	// undoable is set if a rollback enables the disabled events again.
	undoable bool
}

func enabling(s topology.Server) alterEvents {
	return alterEvents{dialect: dialect.Of(s), enable: true}
}

func enableEvents(s topology.Server) Step {
	return newStep("enable events", s.Name, eventsLimit, "scheduled events are enabled on "+s.Name, enabling(s)).asOptional()
}

func disableEvents(s topology.Server, undoable bool) Step {
	a := alterEvents{dialect: dialect.Of(s), undoable: undoable}
	return newStep("disable events", s.Name, eventsLimit, "scheduled events do not run on "+s.Name, a).asOptional()
}

func (e alterEvents) describe() (text, undo string) {
	if e.enable {
		return "ALTER EVENT ... ENABLE for each event that replication had disabled here", ""
	}
	if e.undoable {
		undo = "ALTER EVENT ... ENABLE for each of them"
	}
	return "ALTER EVENT ... " + e.dialect.Wording().DisableEvent + " for each enabled event", undo
}

// poll lets other lanes go first: there can be many events, and no replica waits for them.
func (alterEvents) poll(*execution) result { return result{status: dueWhenIdle} }

func (e alterEvents) send(x *execution) result {
	m := &x.run.events
	if m.altering != nil && m.altering.of != key(x.step) {
		return result{status: busy} // one server at a time
	}
	a, again := m.move(x.ctx, x.s, x.step, e)
	if again {
		x.mayNeedRollback()
		if x.lane.followUp && m.altering.unsent != 0 {
			x.lane.attempt.retryAt = x.s.Now() + asyncPatience
		}
		return result{status: busy}
	}
	x.noteAnswer(a)
	x.lane.attempt.unsent = x.lane.attempt.unsent || !a.Known || m.lost != nil // the events were not listed, or not all altered
	switch {
	case m.lost != nil:
		if x.lane.followUp {
			x.run.settle(pending{x, skip(a.Err)}) // the warning names the event at which the step stopped
		}
		return abandon(m.lost)
	case a.Err != nil:
		return skip(a.Err)
	}
	return done("")
}

func (e alterEvents) rollBack(x *execution) error {
	if s := x.server(); !s.Up() && len(x.run.events.enabled) > 0 { // a failover must not wait for attempts
		return errors.New("the server does not answer: " + s.Why())
	}
	return x.run.events.enableAgain(x.ctx, x.s, x.step, e)
}
