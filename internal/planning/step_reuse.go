package planning

import (
	"errors"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/topology"
)

// awaitComparison returns the step that waits for the check for reused GTIDs; none if the target has passed it.
func (w *switchoverPlanner) awaitComparison() []Step {
	reused, to := w.c.ReusedGTIDs, w.to.Name
	if reused == nil || w.r.Force {
		return nil
	}
	if found, _ := reused(to); found == topology.No {
		return nil
	}
	after := "no GTID of " + to + " is known to have been reused"
	return []Step{newStep("compare binary logs", to, evidence.ComparisonLimit, after, logComparison(reused))}
}

// logComparison is the kind of that step.
type logComparison func(replica string) (topology.Tri, error)

func (logComparison) describe() (text, undo string) {
	return "wait: the first transactions after the primary's restarts have been compared", ""
}

func (reused logComparison) poll(x *execution) result {
	switch found, err := reused(x.step.Server); {
	case found == topology.Yes:
		return fail(fmt.Errorf("the primary has reused its GTIDs after a crash; name another server, and rebuild %s", x.step.Server))
	case found == topology.No:
		return done("")
	case errors.Is(err, evidence.ErrLogsForbidden): // the privilege is optional
		return done("not compared: " + err.Error())
	case err != nil:
		return fail(fmt.Errorf("the binary logs could not be read: %w; try again, or override to skip this check", err))
	}
	return waitFor("the binary logs have not been read; an override skips this check")
}
