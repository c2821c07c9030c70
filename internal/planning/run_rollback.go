package planning

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// undoLog lists what a run that fails has to roll back.
type undoLog struct {
	// steps are the indexes, in the main lane, of the steps that may have taken effect.
	steps []int
	// resent is what waiting steps have sent.
	resent []Step
	// incomplete is set if something could not be rolled back.
	incomplete bool
	// ruledOut is set once a monitor has to finish the operation instead.
	ruledOut bool
}

// mayNeedRollback records that the step may have taken effect, in whole or in part.
func (x *execution) mayNeedRollback() {
	if u := &x.run.undo; x.step.Undo != "" && !x.lane.followUp && !slices.Contains(u.steps, x.lane.next) {
		u.steps = append(u.steps, x.lane.next)
	}
}

func (x *execution) rollBack() error {
	if a, ok := x.step.action.(reversible); ok {
		return a.rollBack(x)
	}
	return errors.New("its kind of step cannot be rolled back")
}

// rollBack undoes the steps in reverse order, and ends the run.
func (r *Run) rollBack(ctx context.Context, s Servers, outcome, detail string) {
	r.outbox.Close()
	r.copy.resume(ctx, r.newest, s)
	var steps []Step
	for _, i := range r.undo.steps {
		steps = append(steps, r.main.steps[i])
	}
	steps = append(steps, r.undo.resent...)
	if r.promoted || r.undo.ruledOut || len(steps) == 0 {
		r.end(s, outcome, detail+"; "+r.state())
		return
	}
	undone, failures := r.undoSteps(ctx, s, steps)
	if len(undone) > 0 {
		detail += "; undone: " + strings.Join(undone, ", ")
	}
	switch {
	case len(failures) > 0:
		r.undo.incomplete = true
		detail += "; " + strings.Join(failures, "; ")
	case outcome == operation.Failed:
		outcome = operation.Undone
	}
	r.end(s, outcome, detail)
}

func (r *Run) undoSteps(ctx context.Context, s Servers, steps []Step) (undone, failures []string) {
	for _, st := range slices.Backward(steps) {
		back := Step{Step: operation.Step{Name: "undo " + st.Name, Server: st.Server, Statement: st.Undo}}
		r.journal.begin(s, back)
		err := s.Verify(ctx)
		verified := err == nil
		if verified {
			x := &execution{ctx: ctx, c: r.newest, s: s, run: r, lane: &r.main, step: st}
			err = x.rollBack()
		}
		if err == nil {
			r.journal.finish(s, back, operation.Done, "")
			undone = append(undone, st.Name+" on "+st.Server)
			continue
		}
		r.journal.finish(s, back, operation.Failed, err.Error())
		failures = append(failures, fmt.Sprintf("undoing %q on %s failed: %v (%s)", st.Name, st.Server, err, st.Undo))
		if !verified || st.partOfPromotion() {
			break // while To may be writable, From stays read-only
		}
	}
	return undone, failures
}
