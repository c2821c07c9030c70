package planning

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// taskPace is how often a task is looked at; it wakes the loop when it ends.
const taskPace = time.Second

var errNoFlashback = errors.New("this monitor cannot carry out a flashback")

// flashbackJob is the state of a flashback.
type flashbackJob struct {
	// work is the running task, and order what it was given.
	work  FlashbackWork
	order FlashbackOrder
	// mark is the last that may be on a server.
	mark FlashbackMark
	// committed is the result of TaskDisconnect.
	committed string
}

func (j *flashbackJob) stop() {
	if j.work != nil {
		j.work.Stop()
		j.work = nil
	}
}

// state says what became of the server.
func (j *flashbackJob) state(server string) string {
	switch j.mark.Stage {
	case StageNone:
		return "nothing was undone on " + server
	case StageFailed:
		return fmt.Sprintf("%s is not used until lockstepctl rebuild %s has finished; its transactions are in %s", server, server,
			j.mark.File)
	case StageUndoing, StageComparing:
	}
	return fmt.Sprintf("%s is not used until the flashback has been continued, or the server rebuilt; its transactions are in %s", server, j.mark.File)
}

// begin starts the task of a step.
func (j *flashbackJob) begin(x *execution, o FlashbackOrder) result {
	f, able := x.s.(Flashbacker)
	if !able {
		return fail(errNoFlashback)
	}
	o.Server, o.Primary, o.File, o.Record = x.server(), x.c.Servers[x.c.Primary], j.mark.File, j.mark.Record
	j.order, j.work = o, f.BeginTask(x.ctx, o, x.step.limit())
	return result{status: busy}
}

// await has a task begun once new probes show both servers, and passes its findings to ended.
func (j *flashbackJob) await(x *execution, ended func(Findings) result) result {
	if j.work == nil {
		switch t := x.server(); {
		case !t.Up() || t.SentAt < x.lane.sent:
			return waitFor(fmt.Sprintf("%s has not answered since (%s)", t.Name, t.Why()))
		case !x.c.hasWritablePrimary():
			return waitFor("there is no primary")
		case x.c.Servers[x.c.Primary].Name == t.Name:
			return abort(t.Name + " is the primary now")
		}
		return result{status: due}
	}
	found, over, err := j.work.Result()
	if !over {
		return result{status: busy}
	}
	if j.work, x.lane.sent = nil, x.s.Now(); err != nil {
		return fail(err)
	}
	return ended(found)
}

// record writes a mark, and returns what is missing.
func (j *flashbackJob) record(x *execution, m FlashbackMark) string {
	f, able := x.s.(Flashbacker)
	if !able {
		return errNoFlashback.Error()
	}
	j.mark = m
	return f.MarkFlashback(x.ctx, x.step.Server, x.run.Record.ID, m)
}

// giveUp leaves the server to a rebuild.
func (j *flashbackJob) giveUp(x *execution, why string) result {
	j.record(x, FlashbackMark{Stage: StageFailed, File: j.mark.File, Problem: why}) // the earlier mark keeps it out of use meanwhile
	return abort(why)
}

// disconnectClients is the kind of step that ends the stuck commits. committed is FlashbackOrder.Committed,
// from an inspection that compared the server with the one named primary.
type disconnectClients struct{ committed, primary string }

func (d disconnectClients) step(server string) Step {
	return newStep("disconnect clients", server, disconnectLimit, server+" is read-only, and no client was told that a waiting commit succeeded", d)
}

func (disconnectClients) describe() (text, undo string) {
	return "FLUSH TABLES WITH READ LOCK, which queues new writes;\nKILL every client connection;\n" +
		"turn semi-sync off and on again, if commits wait;\nSET GLOBAL read_only=1;\nUNLOCK TABLES", ""
}

func (d disconnectClients) send(x *execution) result {
	if d.committed != "" && x.c.Servers[x.c.Primary].Name != d.primary {
		return abort("the primary has changed")
	}
	return x.run.flashback.begin(x, FlashbackOrder{Task: TaskDisconnect, Committed: d.committed})
}

func (disconnectClients) poll(x *execution) result {
	return x.run.flashback.await(x, func(found Findings) result {
		x.run.flashback.committed = found.Committed
		return done("")
	})
}

// saveTransactions is the kind of step that saves what is to be undone, and plans the rest from that.
type saveTransactions struct {
	*flashbackPlanner
	// unconfirmed is true if no client was told of the transactions that the server named primary lacks.
	unconfirmed bool
	primary     string
}

func (saveTransactions) describe() (text, undo string) {
	return "read the binary log, and check that each transaction can be undone exactly", ""
}

func (s saveTransactions) send(x *execution) result {
	order := FlashbackOrder{Task: TaskSave}
	if x.c.Servers[x.c.Primary].Name != s.primary {
		return abort("the primary has changed")
	}
	if s.unconfirmed {
		order.Committed = x.run.flashback.committed
	}
	return x.run.flashback.begin(x, order)
}

func (s saveTransactions) poll(x *execution) result {
	j := &x.run.flashback
	return j.await(x, func(found Findings) result {
		t, primary, k := j.order.Server, j.order.Primary, &checks{kind: operation.Flashback}
		if f, able := x.s.(Flashbacker); able && s.unconfirmed && x.c.Primary == x.c.Index(s.primary) {
			f.NoteUnconfirmed(t)
		}
		switch s.checkLog(k, t, primary, &found); {
		case j.mark.Stage != StageNone && j.mark.History != Fingerprint(t.BinlogState): // the next plan judges that
			return abort("the GTIDs of " + t.Name + " have changed since the earlier attempt")
		case k.err() != nil && j.mark.Stage != StageNone:
			return j.giveUp(x, k.refusals[0].Text)
		case k.err() != nil:
			return abort(k.refusals[0].Text)
		case j.mark.Stage != StageNone && j.mark.Common != Fingerprint(rewound(t, primary).BinlogState):
			return j.giveUp(x, primary.Name+" lacks other transactions than those that may have been undone")
		case t.ReadOnly != topology.Yes:
			return abort(t.Name + " was made writable")
		}
		// The plan may only have been meant to end the waits, and queued commits may have changed other tables.
		if s.checkPrivileges(k, t, primary, found.Tables); k.err() != nil && found.Transactions > 0 {
			return abort(k.err().Error())
		}
		x.run.replaceRest(s.afterSave(t, primary, found, nil))
		if found.File == "" {
			return done("")
		}
		saved := fmt.Sprintf("the transactions that only %s has (%d) are saved in %s on monitor %s",
			t.Name, found.Transactions, found.File, x.run.Record.Monitor)
		if exposed := cmp.Or(j.mark.Exposed, exposure(t, rewound(t, primary), s.readers(found))); exposed != "" {
			saved += "; " + exposed
		}
		x.run.Record.Reason = saved + "; " + x.run.Record.Reason
		x.run.Record.SalvageFile, x.run.Record.Salvaged = found.File, found.Transactions
		return done(saved)
	})
}

// markFlashback is the kind of step that writes a mark to the state table.
type markFlashback struct{ mark FlashbackMark }

func (markFlashback) describe() (text, undo string) { return "write the state table", "" }

func (m markFlashback) poll(x *execution) result {
	j := &x.run.flashback
	missing := j.record(x, m.mark)
	switch {
	case missing == "" || m.mark.Stage == StageNone: // a server that misses the end merely stays out of use for longer
		return done("")
	case x.late && m.mark.Stage == StageUndoing && x.run.Plan.marked.Stage == StageNone:
		j.record(x, FlashbackMark{})
	}
	return waitFor(missing)
}

// undoTransactions is the kind of step that applies the saved transactions in reverse.
type undoTransactions struct{}

func (undoTransactions) describe() (text, undo string) {
	return "apply their row events in reverse, unlogged and in one transaction, if each row matches its after-image", ""
}

func (undoTransactions) send(x *execution) result {
	j := &x.run.flashback
	if why := j.outdated(x.c); why != "" {
		if x.run.Plan.marked.Stage == StageNone {
			j.record(x, FlashbackMark{})
		}
		return abort(why)
	}
	return j.begin(x, FlashbackOrder{Task: TaskUndo})
}

func (undoTransactions) poll(x *execution) result {
	j := &x.run.flashback
	return j.await(x, func(found Findings) result {
		switch {
		case found.Obstacle == "":
			return done("")
		case x.run.Plan.marked.Stage != StageNone: // 0.3.0 may have undone them without a record
			return j.giveUp(x, found.Obstacle)
		}
		j.record(x, FlashbackMark{})
		return abort(found.Obstacle)
	})
}

// outdated says why the save no longer describes the difference between the server and the primary.
func (j *flashbackJob) outdated(c Cluster) string {
	t, _ := c.server(j.order.Server.Name)
	switch {
	case c.Servers[c.Primary].Name != j.order.Primary.Name:
		return "the primary has changed"
	case !t.BinlogState.Equal(j.order.Server.BinlogState):
		return t.Name + " was written to after its transactions were saved"
	case t.ReadOnly != topology.Yes || len(t.Replication) > 0:
		return t.Name + " was reconfigured after its transactions were saved"
	}
	return ""
}

// compareRows is the kind of step that waits until the server has caught up, and compares the rows that were undone.
type compareRows struct{}

func (compareRows) describe() (text, undo string) {
	return "wait until it has caught up, and read those rows on both servers", ""
}

func (compareRows) send(x *execution) result {
	return x.run.flashback.begin(x, FlashbackOrder{Task: TaskCompare})
}

func (compareRows) poll(x *execution) result {
	j, t := &x.run.flashback, x.server()
	for _, link := range t.Replication {
		if t.Up() && link.SQL != "Yes" && link.SQLErrno != 0 {
			return j.giveUp(x, fmt.Sprintf("%s cannot apply what the primary sends: error %d: %s",
				t.Name, link.SQLErrno, link.SQLError))
		}
	}
	if j.work != nil && x.c.Primary >= 0 && x.c.Servers[x.c.Primary].Name != j.order.Primary.Name {
		return abort("the primary has changed")
	}
	return j.await(x, func(found Findings) result {
		if found.Obstacle != "" {
			return j.giveUp(x, found.Obstacle)
		}
		return done("")
	})
}
