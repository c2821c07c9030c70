package operation

import (
	"context"
	"fmt"
	"time"
)

// Of steps after the turn.
const (
	// backgroundPatience keeps a replica that hangs from holding up the ticks.
	backgroundPatience = 250 * time.Millisecond
	maxAttempts        = 3
	retryPause         = time.Second
)

// background advances every lane by what can be done now. It returns after what
// time to call again, zero when all lanes have ended.
func (r *Run) background(ctx context.Context, c Cluster, s Servers) time.Duration {
	var again time.Duration
	sooner := func(d time.Duration) {
		if again == 0 || d < again {
			again = d
		}
	}
	var ready []*lane
	for _, l := range r.lanes {
		if l.due(c, s) {
			ready = append(ready, l)
		}
	}
	if len(ready) > 0 {
		if err := s.Verify(ctx); err != nil {
			r.end(s, Abandoned, fmt.Sprintf("aborted: %v; %s is the primary, but the remaining steps were not finished", err, r.Plan.To))
			return poll
		}
		r.sendLanes(ctx, c, s, ready)
		sooner(poll)
	}
	for _, l := range r.lanes {
		if l.next < len(l.steps) {
			sooner(max(min((s.Now()-l.began)/10, time.Second), poll))
		}
	}
	return again
}

func (r *Run) sendLanes(ctx context.Context, c Cluster, s Servers, ready []*lane) {
	abandon := func(lost error) {
		r.end(s, Abandoned, fmt.Sprintf("aborted: %v; %s is the primary, but the remaining steps were not finished", lost, r.Plan.To))
	}
	var calls []Call
	var sent []*lane
	for _, l := range ready {
		st := l.steps[l.next]
		if st.special == killBlocked {
			a, again := r.sessions.killWaiting(ctx, s, st)
			if r.sessions.lost != nil {
				abandon(r.sessions.lost)
				return
			}
			if again {
				continue
			}
			l.sent = s.Now()
			r.answered(s, l, st, a)
			st = l.steps[l.next]
			l.began = s.Now()
			r.journal.begin(s, st)
		}
		if st.special != plain {
			continue
		}
		call := r.call(c, st)
		if st.seen != nil {
			call.Patience = backgroundPatience
		}
		calls = append(calls, call)
		sent = append(sent, l)
	}
	if len(calls) > 0 {
		answers := execute(ctx, s, calls)
		for i, l := range sent {
			l.sent = s.Now()
			r.answered(s, l, l.steps[l.next], answers[i])
		}
		return
	}
	// Events come last: there can be many, and no replica waits for them.
	for _, l := range ready {
		st := l.steps[l.next]
		if st.special == killBlocked || (r.events.altering != nil && r.events.altering.of != key(st)) {
			continue // one server after the other
		}
		a, again := r.events.move(ctx, s, st)
		l.sent = s.Now()
		if again {
			if r.events.altering.unsent != 0 {
				l.retryAt = l.sent + backgroundPatience
			}
			return
		}
		r.answered(s, l, st, a)
		if r.events.lost != nil {
			abandon(r.events.lost)
			return
		}
	}
}

// answered takes the answer to a step of a lane.
func (r *Run) answered(s Servers, l *lane, st Step, a Answer) {
	unblocked := r.unblocks(st.sql, a)
	switch {
	case a.Err == nil, unblocked:
		l.finish(s, Done, "")
	case st.seen != nil:
		l.unsure, l.known, l.problem = true, a.Known, a.Err.Error()
		r.repoints.note(st, a, s.Now())
	case st.soft:
		r.journal.warn(fmt.Sprintf("%s on %s: %v", st.Name, st.Server, a.Err))
		l.finish(s, Warned, a.Err.Error())
	default:
		l.problem = a.Err.Error()
		l.fail(s)
	}
}
