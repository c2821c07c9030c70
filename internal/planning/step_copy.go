package planning

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// copyData is the kind of step that replaces the data of a server. Its state is the run's copyJob.
type copyData struct {
	order operation.CopyOrder
	// command is the program that ByCommand runs.
	command []string
	stake   stake
}

func (d copyData) describe() (text, undo string) {
	switch d.order.Method {
	case operation.ByClone:
		text = "STOP REPLICA;\nCLONE INSTANCE FROM " + d.order.Donor
	case operation.ByDump:
		text = "dump " + d.order.Donor + ", try the dump beside the old data, then delete that data, load and compare"
	case operation.ByCommand:
		text = "run " + d.command[0]
	case operation.ByFunction:
		text = "call the Rebuilder of this program"
	}
	return text, ""
}

func (d copyData) poll(x *execution) result {
	job := &x.run.copy
	copied, err := job.advance(x.ctx, x.c, x.s, x.step, d, x.lane.attempt.began)
	switch {
	case job.lost != nil:
		res := abandon(job.lost)
		res.summary = fmt.Sprintf("aborted before the data of %s was deleted: %v", x.step.Server, job.lost)
		return res
	case err != nil:
		return fail(err)
	case copied:
		x.lane.sent = x.s.Now()
		return done("")
	}
	return result{status: busy}
}
