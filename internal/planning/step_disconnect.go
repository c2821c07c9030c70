package planning

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// stopRoundTrips bounds the round trips of a STOP that logs in to the source, also with TLS.
const stopRoundTrips = 8

// disconnect is the kind of step that stops the IO thread of a distant replica together with the promotion of a switchover.
// Each of the two servers logs in to the old primary when it stops, which would otherwise happen in sequence.
// Commits are blocked by then, and the replica has applied them all, so none waits for it. The stop is recorded with the intent:
// if the promotion fails, the rollback or the next monitor starts the thread again.
type disconnect struct{ statement }

// disconnectReplicas are those steps.
func (w *switchoverPlanner) disconnectReplicas() (steps []Step) {
	if len(w.firstFollowers()) > 0 { // commits wait for no further replica
		return nil
	}
	for _, duty := range w.b.replicaDuties(operation.Switchover, w.to, false) {
		s, _ := w.c.server(duty.Server)
		receives := len(s.Replication) == 1 && s.Replication[0].Running()
		if !receives || !logsInAtStop(&s) || !w.b.needsHeadStart(duty, w.c.Index(w.to.Name)) {
			continue
		}
		d := dialect.Of(s)
		stop := statement{
			sql: []string{d.StopReceiving(duty.Channel)}, undo: []string{d.StartReceiving(duty.Channel)}, async: true,
			patience: min(max(stopRoundTrips*longestProbe(&s, &w.from), asyncPatience), time.Second),
		}
		steps = append(steps, newStep(disconnectName, s.Name, asyncLimit, s.Name+" receives nothing more", disconnect{stop}).sentWithNext())
	}
	return steps
}

const disconnectName = "stop IO thread"

// poll leaves out a replica that is behind: with half a transaction, its SQL thread would be slow to stop.
func (disconnect) poll(x *execution) result {
	if x.isLevel(x.step.Server) && x.run.hasStoppedCommits(x.c) {
		return result{status: due}
	}
	x.step.Undo = ""
	x.run.journal.detail(x.step, "not sent: it stops when it is repointed")
	return done("")
}

// stillDisconnecting reports whether that STOP may be on its way to the step's server, and could arrive after a START.
func (x *execution) stillDisconnecting() bool {
	s := x.server()
	unanswered := x.run.Plan.Kind == operation.Switchover &&
		x.s.Now() < x.run.resendAt[key(Step{Step: operation.Step{Server: s.Name, Name: disconnectName}})]
	return unanswered && len(s.Replication) == 1 && s.Replication[0].IO != "No"
}
