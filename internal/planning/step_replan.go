package planning

import (
	"time"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// replan is the kind of step that waits for what the rest of the plan depends on, and then plans that rest.
type replan struct {
	what string
	// plan returns the remaining steps, or what it still waits for. copied is the position of a rebuild's copy.
	plan func(c Cluster, since time.Duration, copied gtid.Position) (steps []Step, missing string, err error)
}

func (p replan) describe() (text, undo string) { return "wait: " + p.what, "" }

func (p replan) poll(x *execution) result {
	steps, missing, err := p.plan(x.c, x.lane.sent, x.run.copy.position)
	switch {
	case err != nil:
		return abort(err.Error())
	case missing != "":
		return waitFor(missing)
	}
	x.run.replaceRest(steps)
	return done("")
}
