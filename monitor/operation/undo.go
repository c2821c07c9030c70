package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// undoLog lists what a run that fails has to take back.
type undoLog struct {
	// steps are the indexes of the steps that may have had their effect.
	steps []int
	// resent is what waiting steps have sent.
	resent []Step
	// incomplete is set if something could not be taken back.
	incomplete bool
}

func (u *undoLog) add(step int) {
	if !slices.Contains(u.steps, step) {
		u.steps = append(u.steps, step)
	}
}

// Cancel makes the run stop before its next step and undo what can be undone. It
// has no effect after the turn; then it returns false.
func (r *Run) Cancel() bool {
	if r.promoted || r.Ended() {
		return false
	}
	r.cancelled = "by an operator"
	return true
}

// Stop is Cancel by a monitor that ends.
func (r *Run) Stop() {
	if r.Cancel() {
		r.cancelled = "since the monitor is stopping,"
	}
}

// fail undoes, in reverse order, what was done, and ends the run.
func (r *Run) fail(ctx context.Context, s Servers, outcome, detail string) {
	r.copy.resume(ctx, r.newest, s)
	var done []Step
	for _, i := range r.undo.steps {
		done = append(done, r.Plan.Steps[i])
	}
	done = append(done, r.undo.resent...)
	if r.promoted || len(done) == 0 {
		r.end(s, outcome, detail+"; "+r.state())
		return
	}
	undone, failed := []string{}, []string{}
	for _, st := range slices.Backward(done) {
		back := Step{Name: "undo " + st.Name, Server: st.Server, Statement: st.Undo}
		r.journal.begin(s, back)
		err := s.Verify(ctx)
		verified := err == nil
		if verified {
			err = r.takeBack(ctx, s, st)
		}
		if err != nil {
			r.journal.finish(s, back, Failed, err.Error())
			failed = append(failed, fmt.Sprintf("undoing %q on %s failed: %v (%s)", st.Name, st.Server, err, st.Undo))
			if !verified || st.turn {
				break // where To may be writable, From is not made so
			}
			continue
		}
		r.journal.finish(s, back, Done, "")
		undone = append(undone, st.Name+" on "+st.Server)
	}
	if len(undone) > 0 {
		detail += "; undone: " + strings.Join(undone, ", ")
	}
	if len(failed) > 0 {
		r.undo.incomplete = true
		r.end(s, outcome, detail+"; "+strings.Join(failed, "; "))
		return
	}
	if outcome == Failed {
		outcome = Undone
	}
	r.end(s, outcome, detail)
}

func (r *Run) takeBack(ctx context.Context, s Servers, st Step) error {
	sql := st.undo
	if st.special == eventsOff {
		return r.events.enableAgain(ctx, s, st)
	}
	if sql == "" {
		return nil
	}
	if sv, _ := r.newest.server(st.Server); st.speaks != nil && sql == st.speaks.SetWritable() {
		switch {
		case sv.Evidence == topology.Outdated:
			return fmt.Errorf("%s: new writes there would reuse GTIDs that other servers have", sv.Why())
		case sv.EverSeen && sv.StartedAt+time.Second >= r.journal.startedAt: // its uptime is in whole seconds
			return errors.New("it has restarted since, and is made writable once it is verified to have all transactions")
		}
	}
	wait := r.newest.readOnlyWait()
	call := Call{Server: st.Server, SQL: sql, Limit: wait + statementLimit, Wait: wait}
	if st.aside {
		call.Aside, call.Patience = true, backgroundPatience
	}
	a := execute(ctx, s, []Call{call})[0]
	if r.unblocks(sql, a) || st.aside && !a.Known {
		return nil // what was sent aside has its effect when what it takes back has ended
	}
	return a.Err
}
