package planning

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/topology"
)

// eventMover disables scheduled events on a former primary and enables them on the new one.
type eventMover struct {
	journal *journal
	eventKnowledge
	// altering is nil unless a step is under way.
	altering *altering
	// lost is set if the majority was lost between two batches.
	lost error
}

// altering is a step under way that alters events.
type altering struct {
	batch
	kind     alterEvents
	of       string        // key of the step
	unsent   time.Duration // since when nothing could be sent, zero for not
	why      error         // of that
	events   []dialect.Event
	names    []string
	left     []string // stay disabled, as on the former primary
	problems []error
	lost     int // answers, one after the other
	refused  int // events, one after the other
	until    time.Duration
}

// move moves scheduled events: it asks for them, and alters those that have to be. Where there are many it
// returns before it has ended, with again set.
func (m *eventMover) move(ctx context.Context, s Servers, st Step, kind alterEvents) (a Answer, again bool) {
	al := m.altering
	if al == nil {
		a := s.Execute(ctx, []Call{{Server: st.Server, SQL: reconcile.ListEvents, Limit: st.limit(), Reads: true}})[0]
		if mariadb.EventsUnavailable(a.Code) {
			return Answer{Known: true}, false
		}
		if a.Err != nil || len(a.Tables) == 0 {
			return a, false
		}
		events, err := reconcile.ParseEvents(&a.Tables[0])
		if err != nil {
			return Answer{Known: true, Err: err}, false
		}
		if k, keeps := s.(keeper); keeps && kind.undoable && len(events) > 0 {
			k.IntendEvents(ctx, events)
		}
		al = m.toAlter(st, kind, events)
		al.until = s.Now() + st.limit()
	}
	m.altering = al
	if m.alter(ctx, s, st, al) {
		return Answer{}, true
	}
	m.altering = nil
	detail := some(al.names, ", ")
	if len(al.left) > 0 {
		detail = strings.TrimPrefix(detail+"; left disabled, as on the former primary: "+some(al.left, ", "), "; ")
	}
	if detail != "" {
		m.journal.detail(st, detail)
	}
	return Answer{Known: true, Err: errors.Join(al.problems...)}, false
}

func (m *eventMover) toAlter(st Step, kind alterEvents, events []reconcile.Event) *altering {
	al := newAltering(st, kind)
	if !al.kind.enable {
		m.enabled = append([]dialect.Event{}, mariadb.ToDisable(plainEvents(events))...)
		for _, e := range m.enabled {
			al.add(e, al.kind.dialect.DisableEvent(e))
		}
		return al
	}
	choice := m.choose(events)
	for _, e := range choice.enable {
		al.add(e, al.kind.dialect.EnableEvent(e))
	}
	for _, warning := range choice.warnings {
		m.journal.warn(st.Server + ": " + warning)
	}
	al.left = choice.left
	return al
}

func newAltering(st Step, kind alterEvents) *altering {
	return &altering{kind: kind, batch: batch{size: 16, apart: kind.dialect.Reseal() != ""}, of: key(st)}
}

func (al *altering) add(e dialect.Event, statement string) {
	al.events, al.statements = append(al.events, e), append(al.statements, statement)
}

// alter goes on for sliceTime, and reports whether something is left to do then.
func (m *eventMover) alter(ctx context.Context, s Servers, st Step, al *altering) (again bool) {
	problem := func(err error) {
		e := al.events[al.next]
		al.problems = append(al.problems, fmt.Errorf("%s.%s: %w", e.Schema, e.Name, err))
	}
	for began := s.Now(); al.next < len(al.events); {
		switch now := s.Now(); {
		case now >= al.until && al.unsent != 0:
			problem(al.why)
			return false
		case now >= al.until:
			problem(fmt.Errorf("there was no time left for it%s", andMore(len(al.events)-al.next-1)))
			return false
		case now-began >= sliceTime:
			return true
		}
		if m.lost = s.Verify(ctx); m.lost != nil {
			problem(m.lost)
			return false
		}
		first := al.next
		// On a connection of its own, since one that waits for long would cost the lock.
		done, a := al.send(ctx, s, Call{Server: st.Server, Limit: statementLimit, Aside: true})
		for _, e := range al.events[first : first+done] {
			al.names = append(al.names, e.Schema+"."+e.Name)
		}
		if a.Err == nil {
			al.lost, al.unsent, al.refused = 0, 0, 0
			continue
		}
		if al.kind.dialect.Reseal() != "" {
			s.Execute(ctx, []Call{{Server: st.Server, SQL: al.kind.dialect.Reseal(), Limit: statementLimit, Aside: true, Patience: asyncPatience}})
		}
		if errors.Is(a.Err, ErrNotSent) || a.Shut || mariadb.Classify(a.Code) == topology.TooManyConnections {
			// The next look may give another connection. A switchover does not wait for that.
			if al.why = fmt.Errorf("%w (%w)", a.Err, ErrNotSent); al.unsent == 0 {
				al.unsent = s.Now()
			}
			if !al.kind.enable && s.Now()-al.unsent >= statementLimit {
				problem(al.why)
				return false
			}
			return true
		}
		if al.unsent = 0; (!a.Known || a.Code == 0) && al.lost < maxAttempts {
			// The server goes on with it, and to alter an event twice does no harm.
			al.lost, al.size = al.lost+1, 1
			return true
		}
		al.lost = 0
		if a.Code == mariadb.ErrEventMissing {
			al.next++
			continue
		}
		al.refused++
		if al.refused >= maxRefused || mariadb.GaveUpWaiting(a.Code) && al.refused >= maxAttempts {
			problem(fmt.Errorf("%w%s", a.Err, andMore(len(al.events)-al.next-1)))
			return false
		}
		problem(a.Err)
		al.next++
	}
	return false
}

// enableAgain enables the events that a switchover has disabled. If there are very many, or the statements cannot
// be sent, the rest is left to the tick that finds the primary writable.
func (m *eventMover) enableAgain(ctx context.Context, s Servers, st Step, kind alterEvents) error {
	al := newAltering(st, kind)
	al.until = s.Now() + 4*sliceTime
	for _, e := range m.enabled {
		al.add(e, al.kind.dialect.EnableEvent(e))
	}
	// A statement that is not sent may take no time, so the time limit alone would make this a busy loop.
	for unsent := 0; m.alter(ctx, s, st, al); {
		if al.unsent != 0 {
			unsent++
		}
		if unsent == maxAttempts {
			return errors.Join(append(al.problems, al.why)...)
		}
	}
	return errors.Join(al.problems...)
}
