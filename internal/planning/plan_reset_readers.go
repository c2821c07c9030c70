package planning

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// A server can refuse to delete a binary log that is being read, and one deletion rules out a rollback. So a reset gets
// rid of all readers first.

// checkReaders refuses while a reader that the reset cannot stop would prevent the deletion on s. Force does not help: the
// reader would reconnect, and writes would stay blocked.
func (x resetPlanner) checkReaders(s topology.Server) {
	if readers := x.c.Workload.OutsideReaders[s.Name]; len(readers) > 0 && takesPart(s) {
		x.k.refuse("binlog_in_use", "stop the readers, and KILL any Binlog Dump connection that they leave on "+s.Name,
			"%s cannot delete its binary logs while they are read from outside the cluster: %s", s.Name, strings.Join(readers, ", "))
	}
}

// channelsToStop names the channels whose IO thread stops before the first deletion. Stopping one channel can break the
// others, so they stop too, unless a restart would discard a relay log that no member can send again.
func (x resetPlanner) channelsToStop(s topology.Server) (names []string) {
	readsMember := false
	for _, link := range s.Replication {
		if member := x.fromMember(s, link); takesPart(s) && link.IO != "No" && (member || link.SQL == "Yes") {
			names, readsMember = append(names, link.Name), readsMember || member
		}
	}
	if !readsMember {
		return nil
	}
	return names
}

// stopReaders also returns the channels that it stops. The SQL threads stay as they are, so a rollback keeps the relay logs.
func (x resetPlanner) stopReaders() (steps []Step, stopped map[string][]string) {
	for _, s := range x.c.Servers {
		if channels := x.channelsToStop(s); channels != nil {
			if stopped == nil {
				stopped = map[string][]string{}
			}
			stopped[s.Name], steps = channels, append(steps, stopReading(s, channels))
		}
	}
	for _, s := range x.c.Servers {
		if takesPart(s) && workload.ReadersPreventReset(&s) {
			steps = append(steps, newStep("disconnect readers", s.Name, asyncLimit, "nothing reads the binary log of "+s.Name, endDumps{}))
		}
	}
	return steps, stopped
}

// checkPosition is the last step before the first deletion. A privileged account can write to a read-only server, and no
// replica gets that any more. Force does not skip the step: it only accepts the replicas that have not caught up at all.
func (x resetPlanner) checkPosition(catchUp []Step) []Step {
	if len(catchUp) == 0 {
		return nil
	}
	source := x.complete.Name
	level := stillLevel{catchUp: catchUp, atRest: caughtUp(source, source)}
	if !x.k.force {
		level.keeper = x.to.Name
	}
	return []Step{newStep("check position", source, statementLimit, "the replicas lack nothing that "+source+" has", level)}
}

// stillLevel is the kind of step that compares its server with the replicas whose steps of catching up have succeeded.
type stillLevel struct {
	catchUp []Step
	// atRest holds if the server is read-only and its position stands still. Under a steady writer no replica has caught up.
	atRest condition
	// keeper is the new primary, which must have all that the replicas have; "" under force. Only now can that be told exactly.
	keeper string
}

func (stillLevel) describe() (text, undo string) {
	return "wait: it has logged nothing that the disconnected replicas lack", ""
}

func (l stillLevel) poll(x *execution) result {
	source := x.server()
	if !source.Up() || source.SentAt < x.lane.sent {
		return waitFor(source.Name + " has not answered since")
	}
	for _, st := range l.catchUp {
		if replica, _ := x.c.server(st.Server); !x.run.journal.warned(st) && !hasApplied(replica, source.BinlogPos) {
			return waitFor(fmt.Sprintf("%s has applied %s of %s: a privileged account writes to %s despite read_only; "+
				"stop that writer, and repeat the command", replica.Name, replica.CurrentPos, source.BinlogPos, source.Name))
		}
	}
	if ok, why := l.atRest(x.c, x.lane.sent); !ok {
		return waitFor(why)
	}
	for _, st := range l.catchUp {
		replica, _ := x.c.server(st.Server)
		if keeper, checked := x.c.server(l.keeper); checked && !hasApplied(keeper, replica.CurrentPos) {
			return waitFor(fmt.Sprintf("%s has applied %s, and %s only %s: compare the data",
				replica.Name, replica.CurrentPos, keeper.Name, keeper.CurrentPos))
		}
	}
	return done("")
}

// readerStop is the kind of step that stops the IO threads of a replica in a reset.
type readerStop struct {
	statement
	channels []string
}

func stopReading(s topology.Server, channels []string) Step {
	d, stop := dialect.Of(s), statement{async: true}
	for _, name := range channels {
		stop.sql, stop.undo = append(stop.sql, d.StopReceiving(name)), append(stop.undo, d.StartReceiving(name))
	}
	stop.sql = d.Hurried(stop.sql...)
	stop.tookEffect = func(now topology.Server) bool {
		return !slices.ContainsFunc(channels, func(name string) bool { return !ioStopped(name)(now) })
	}
	return newStep(disconnectName, s.Name, asyncLimit+s.StopTakes, s.Name+" receives nothing more", readerStop{stop, channels})
}

func (r readerStop) rollBack(x *execution) error {
	i := x.c.Index(x.step.Server)
	for _, name := range r.channels {
		if i >= 0 && reconcile.RisksRelayLog(x.c.Servers, x.c.Graph, i, name) {
			return errors.New("that could discard its relay log, and its source does not answer")
		}
	}
	return r.statement.rollBack(x)
}

// endDumps is the kind of step that kills the dump threads of a server. That of a stopped replica stays until it has
// something to send. They are killed only once, so that a reader which reconnects fails the step, and not the deletion.
type endDumps struct{}

func (endDumps) describe() (text, undo string) {
	return "KILL each Binlog Dump connection, and wait until none is left", ""
}

func (endDumps) poll(x *execution) result {
	server, a, killer := x.step.Server, &x.lane.attempt, &x.run.sessions
	found, _, err := sessions(x.ctx, x.s, server, workload.DumpThreads)
	switch {
	case err != nil:
		return waitFor(err.Error())
	case len(found) == 0 && a.killed && x.s.Now() < a.killedAt+resendPause: // a killed thread needs a moment to end, too
		return waitFor("a reader may reconnect")
	case len(found) == 0:
		return done("")
	case !a.killed:
		if killer.kill(x.ctx, x.s, server, dialect.Of(x.server()), found); killer.lost != nil {
			return abandon(killer.lost)
		}
		a.killed, a.killedAt = true, x.s.Now()
	}
	return waitFor(fmt.Sprintf("%s, reads the binary log of %s and prevents its deletion: stop that reader", found[0].who, server))
}
