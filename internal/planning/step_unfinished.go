package planning

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
)

// lookPause separates two looks at the clients' work. It lets the server renew INNODB_TRX.
const lookPause = 2 * workload.CacheRest

// openWork is the kind of step that waits for the transactions, statements and locks that are open at its start, while all clients
// still write. The drain waits only for younger work, because every other client waits with it.
type openWork struct{}

// openWorkState is the state of that step.
type openWorkState struct {
	awaited         []workload.Unfinished
	firstAt, lastAt time.Duration
	// repeated is true once the step waits for the work that has begun during its first wait, and over after the last look.
	repeated, over bool
}

func (openWork) describe() (text, undo string) {
	return "wait: the transactions, statements and locks that are open now have ended", ""
}

func (openWork) poll(x *execution) result {
	w, primary := &x.lane.attempt.openWork, x.server()
	switch rested := x.s.Now() - w.lastAt; {
	case w.over && rested >= workload.CacheRest: // the steps that follow need a current list of transactions
		return done(w.remaining())
	case w.over:
	case !primary.Up(): // the next step decides what that means
		w.over = true
	case w.firstAt == 0:
		w.awaited = activeWork(x)
		w.firstAt, w.lastAt, w.over = x.s.Now(), x.s.Now(), len(w.awaited) == 0
	case rested >= lookPause:
		waited := x.s.Now() - w.firstAt
		open := activeWork(x)
		w.awaited = workload.StillAwaited(w.awaited, open, waited)
		if len(w.awaited) == 0 && w.sawLongWork() && !w.repeated && !x.late {
			w.awaited, w.firstAt, w.repeated = open, x.s.Now(), true
		}
		w.lastAt, w.over = x.s.Now(), len(w.awaited) == 0 || x.late
	}
	return result{status: busy, detail: w.remaining()}
}

// sawLongWork reports whether the previous look still found work after a second. On a distant or busy primary, the looks alone
// can take that long.
func (w *openWorkState) sawLongWork() bool { return w.lastAt-w.firstAt > time.Second }

func (w *openWorkState) remaining() string {
	if len(w.awaited) == 0 {
		return ""
	}
	return "still open: " + some(describeWork(w.awaited), "; ")
}

// unfinishedWork is empty if the server does not tell.
func unfinishedWork(x *execution) []workload.Unfinished {
	s := x.server()
	sql := workload.UnfinishedQuery(&s, x.c.TrustedUsers)
	return workload.UnfinishedIn(x.s.Execute(x.ctx, []Call{{Server: s.Name, SQL: sql, Limit: statementLimit, Reads: true}})[0].Tables)
}

// activeWork is the unfinished work that a wait may save.
func activeWork(x *execution) []workload.Unfinished {
	return slices.DeleteFunc(unfinishedWork(x), func(u workload.Unfinished) bool { return u.Dormant })
}

func describeWork(work []workload.Unfinished) (names []string) {
	for _, u := range work {
		names = append(names, u.String())
	}
	return names
}

// interruptedWork is the kind of step that names the work which has outlasted the drain. The ports cut those connections at the
// promotion, before a step could find and kill them.
type interruptedWork struct{}

func (interruptedWork) describe() (text, undo string) {
	return "list the transactions, statements and locks that have outlasted the drain", ""
}

func (interruptedWork) poll(x *execution) result {
	if x.run.heldFor < time.Second { // no port or router gives up on a session sooner
		return done("")
	}
	lasting := slices.DeleteFunc(unfinishedWork(x), func(u workload.Unfinished) bool { return !u.Lock && u.Running == 0 })
	x.run.journal.warnSome(x.step.Server+": not finished when writes stopped: ", describeWork(lasting))
	return done("")
}

// noteUnseenLocks precedes the hold, in which the ports take a job between two steps for an idle client, and close it.
// It is no warning, because it applies to every switchover of such a server.
func noteUnseenLocks(x *execution) {
	s := x.server()
	if accounts, needs := workload.PossibleLockHolders(&s, x.c.TrustedUsers, x.asker(s.Name)); len(accounts) > 0 {
		x.run.journal.note(x.step, fmt.Sprintf("without %s, %s does not show who holds locks, so a job of %s may have been interrupted",
			needs, s.Name, some(accounts, ", ")))
	}
}
