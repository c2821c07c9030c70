package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// undoing is what a flashback has done to a server.
type undoing struct {
	// files are the saved transactions, by path.
	files map[string][]*write
	// reversed are the writes at the end of the binary log whose rows are gone.
	reversed []*write
	// unverified is set from then until the rows have been compared, or the data replaced.
	unverified bool
	// compareFails makes the comparison fail at once, as a full tmpdir does.
	compareFails bool
}

// HasFile reports whether a salvage file is on this monitor's host.
func (m *instance) HasFile(path string) bool { return strings.HasPrefix(path, "/salvage/"+m.name+"/") }

// Flashback carries out a task, as package heal does.
func (m *instance) Flashback(ctx context.Context, o operation.FlashbackOrder, session uint64) (found operation.Findings, err error) {
	m.c.recorder.action(m, "flashback "+string(o.Task), o.Server.Name)
	for again := true; again && err == nil; {
		if m.pause(200 * time.Millisecond); ctx.Err() != nil {
			return found, ctx.Err()
		}
		err = m.visit(ctx, o.Server.Name, func(s *server, reply func(answer)) {
			var a answer
			held := s.locks[serverLock] != nil && s.locks[serverLock].id == session
			switch again = false; {
			case o.Task == operation.TaskSave && o.Committed != "" && o.Committed != s.committedText():
				a.err = errors.New("transactions were committed after they had been checked")
			case o.Task == operation.TaskInspect, o.Task == operation.TaskSave:
				found = s.examine(m, o)
			case o.Task == operation.TaskCompare && s.undoing.compareFails:
				a.err = errors.New("no space left on device")
			case o.Task == operation.TaskCompare:
				found.Obstacle, again = s.compareRows(m.c.byName(o.Primary.Name))
			case !held && session != 0:
				a.err = errors.New("the server lock is not held")
			case o.Task == operation.TaskUndo && s.backup != nil:
				a.err = errLockWait
			case o.Task == operation.TaskDisconnect:
				a.err = s.disconnectClients(o.Committed)
				found.Committed = s.committedText()
			default:
				found.Obstacle = s.reverse(m, o.File)
			}
			reply(a)
		}).err
	}
	return found, err
}

func (s *server) committedText() string { return fmt.Sprint(s.boots, " ", s.committed()) }

func (s *server) examine(m *instance, o operation.FlashbackOrder) operation.Findings {
	found := operation.Findings{Waiting: true, Committed: s.committedText()}
	var saved []*write
	for i, w := range s.data.rows[s.base:] {
		own := w.gtid.Server == s.id
		found.WrittenSinceStart = found.WrittenSinceStart || own && w.boots == s.boots
		if contains(o.Primary.BinlogState, w.gtid) {
			found.Interleaved = found.Interleaved || len(saved) > 0
			continue
		}
		saved = append(saved, w)
		found.Foreign, found.Restarted = found.Foreign || !own, found.Restarted || w.boots != s.boots
		found.Waiting = found.Waiting && s.base+i >= s.committed()
	}
	if found.Transactions, found.Rows = len(saved), len(saved); o.Task == operation.TaskSave && len(saved) > 0 {
		if s.undoing.files == nil {
			s.undoing.files = map[string][]*write{}
		}
		found.File = fmt.Sprintf("/salvage/%s/%d", m.name, len(s.undoing.files))
		s.undoing.files[found.File] = saved
		for _, w := range saved {
			w.saved = true
		}
	}
	return found
}

func (s *server) disconnectClients(committed string) error {
	switch {
	case committed != "" && committed != s.committedText():
		return errors.New("transactions were committed after they had been checked")
	case s.jams() || s.blocker != nil:
		return errors.New("a running statement blocks read_only")
	}
	if s.backup != nil {
		s.blocked = nil
		s.end(s.backup, "killed by a flashback")
	}
	s.logf("ends %d waiting commits, and confirms none", len(s.waiting))
	if s.noTx += len(s.waiting); !s.readOnly {
		s.readOnly, s.sealedAt = true, s.c.w.now
	}
	s.waiting = nil
	return nil
}

// reverse removes the rows of a file, and checks R3 for an automatic flashback.
func (s *server) reverse(m *instance, file string) (obstacle string) {
	if len(s.undoing.reversed) > 0 {
		return "a row differs from its after-image"
	}
	automatic := slices.ContainsFunc(m.Operations(), func(r operation.Record) bool {
		return r.Kind == operation.Flashback && r.Automatic && r.EndedAt == nil
	})
	s.undoing.reversed, s.undoing.unverified = s.undoing.files[file], true
	for _, w := range s.undoing.reversed {
		if s.data.unloggedSum -= w.checksum; w.acked && automatic {
			s.c.w.fail("R3", "%s undoes %s on %s by itself, and a client was told that it had committed", m.name, w.gtid, s.name)
		}
	}
	s.logf("%s undoes %d transactions", m.name, len(s.undoing.reversed))
	return ""
}

// guardHistory is the statement that precedes the removal of GTIDs. The RESET MASTER that follows drops the reversed ones.
func (s *server) guardHistory(sql string, out *answer) {
	if slices.ContainsFunc(slices.Collect(s.positions().state.All()), func(g gtid.GTID) bool { return !strings.Contains(sql, "'"+g.String()+"'") }) {
		out.err = sqlError(1231, "Variable 'sql_mode' can't be set to the value of 'it was written to since the save'")
	}
}

func (s *server) dropReversed() {
	if n := len(s.undoing.reversed); n > 0 {
		for _, w := range s.undoing.reversed {
			s.data.unloggedSum += w.checksum
		}
		s.shorten(len(s.log) - n)
		s.undoing.reversed, s.acked, s.noTx = nil, len(s.log), 0
	}
}

func (s *server) compareRows(primary *server) (obstacle string, again bool) {
	switch {
	case !s.follows(primary):
		return "", true
	case s.differs(primary):
		return "a row differs", false
	}
	s.undoing.unverified = false
	return "", false
}
