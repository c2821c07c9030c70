package planning

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
)

// blockCommits is the kind of step that stops even privileged accounts from committing. It is skipped if the monitor
// lacks the privilege, and sent again if its answer is lost.
type blockCommits struct {
	statement
	dialect dialect.Dialect
}

// commitBlock is a block that may be in force. It belongs to a connection, and ends with it.
type commitBlock struct {
	server   string
	dialect  dialect.Dialect
	optional bool
	// connection is zero if unknown.
	connection uint64
}

func (b blockCommits) poll(x *execution) result {
	if x.lane.attempt.unsure && !x.late {
		if e := b.observe(x); e.fresh && !e.lingers {
			return b.sendAgain(x)
		}
	}
	return b.statement.poll(x)
}

func (b blockCommits) send(x *execution) result {
	x.run.block = &commitBlock{server: x.step.Server, dialect: b.dialect, optional: x.step.optional}
	return b.request(x, func(x *execution, a Answer) result {
		switch {
		case a.Err == nil:
			x.run.block.connection = a.Connection
		case mariadb.MissingPrivilege(a.Code):
			return skip(a.Err)
		}
		if res := b.answered(x, a); res.status != failed {
			return res
		}
		return b.refused(x, a.Err)
	})
}

// sendAgain finds out whether commits are blocked, by blocking them without waiting.
func (b blockCommits) sendAgain(x *execution) result {
	if x.s.Verify(x.ctx) != nil {
		return result{status: busy}
	}
	a := x.s.Execute(x.ctx, []Call{{Server: x.step.Server, SQL: strings.Join(b.dialect.BlockCommits(0), ";"), Limit: statementLimit}})[0]
	switch {
	case a.Err == nil || mariadb.CommitsAreBlocked(a.Code, a.Err):
		x.run.block.connection = a.Connection
		return done("")
	case a.Known && !errors.Is(a.Err, ErrNotSent):
		return b.refused(x, a.Err)
	}
	x.lane.sent = x.s.Now()
	return result{status: busy}
}

func (b blockCommits) refused(x *execution, err error) result {
	return fail(fmt.Errorf("%w (a backup or a statement prevents blocking commits: wait until it has ended, or override and lose what "+
		"privileged accounts commit meanwhile%s)", err, longest(x.ctx, x.s, x.step.Server, b.dialect)))
}

func (b blockCommits) rollBack(x *execution) error {
	if a := b.sendUndo(x); !x.run.released(a) {
		return a.Err
	}
	return nil
}

// unblockCommits is the kind of step that releases the block.
type unblockCommits struct{ statement }

func (u unblockCommits) send(x *execution) result {
	return u.request(x, func(x *execution, a Answer) result {
		if x.run.released(a) {
			return done("")
		}
		return u.answered(x, a)
	})
}

// released takes the answer to a release of the block, and reports whether the block is gone.
func (r *Run) released(a Answer) bool {
	if a.Err != nil && a.Code != mariadb.ErrNotBlocked {
		return false
	}
	r.block = nil
	return true
}

// sessionReporter is a Servers that knows on which connection a server's lock was last verified; zero for none.
type sessionReporter interface {
	Session(server string) uint64
}

// required reports whether the promotion depends on the block.
func (b *commitBlock) required() bool { return b != nil && b.connection != 0 && !b.optional }

// holds reports, after a verification, whether a promotion may rely on the block; if not, with the promotion's result.
// Once the block has ended, a privileged account can commit what the new primary lacks.
func (b *commitBlock) holds(x *execution) (result, bool) {
	reporter, able := x.s.(sessionReporter)
	if !b.required() || !able || x.c.NoLocks {
		return result{}, true
	}
	switch reporter.Session(b.server) {
	case b.connection:
		return result{}, true
	case 0:
		x.lane.attempt.problem = "the connection that blocks commits on " + b.server + " does not answer"
		return result{status: busy}, false
	}
	return fail(errors.New("the connection that blocked commits on " + b.server + " was lost: repeat the command")), false
}

// Blocking is the server on which a run that ended early may have left commits blocked, "" for none.
func (r *Run) Blocking() string {
	if r.block == nil {
		return ""
	}
	return r.block.server
}

// LetGo releases a finished run's commit block. That needs no majority: the block belongs to the monitor's own
// connection. If To may have become the primary and this monitor has the majority, it first kills the clients that
// wait to commit, and returns them.
func (r *Run) LetGo(ctx context.Context, s Servers) (ended []string, err error) {
	b, before := r.block, len(r.Record.Warnings)
	if slices.ContainsFunc(r.undo.steps, func(i int) bool { return r.main.steps[i].milestone == promotes }) {
		for began, again := s.Now(), true; again && s.Now()-began < asyncPatience; {
			again, _ = r.sessions.killWaiting(ctx, s, b.server, b.dialect)
		}
	}
	ended = r.Record.Warnings[before:]
	release := Call{Server: b.server, SQL: b.dialect.UnblockCommits(), Limit: statementLimit, Reads: true}
	if a := s.Execute(ctx, []Call{release})[0]; !r.released(a) {
		return ended, a.Err
	}
	return ended, nil
}
