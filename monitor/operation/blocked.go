package operation

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// Blocking is the server on which commits may still be blocked, "" for none: a run that
// ended early, or whose monitor has lost the majority, has not let them go on.
func (r *Run) Blocking() string {
	if r.blocked == nil {
		return ""
	}
	return r.blocked.Server
}

// LetGo lets commits go on that a run which has ended has left blocked. The block is one of
// the connection that holds the server lock, which goes on being used, and is not of the
// server: to end it needs no majority. Where To may have become the primary, clients that
// wait to commit are ended first, if the majority is this monitor's; it returns them.
func (r *Run) LetGo(ctx context.Context, s Servers) (ended []string, err error) {
	st := *r.blocked
	before := len(r.Record.Warnings)
	if slices.ContainsFunc(r.undo.steps, func(i int) bool { return r.Plan.Steps[i].turn }) {
		for began, again := s.Now(), true; again && s.Now()-began < backgroundPatience; {
			_, again = r.sessions.killWaiting(ctx, s, st) // without the majority nobody is ended
		}
	}
	ended = r.Record.Warnings[before:]
	a := s.Execute(ctx, []Call{{Server: st.Server, SQL: mariadb.UnblockCommits, Limit: statementLimit, Reads: true}})[0]
	if a.Err != nil && a.Code != mariadb.ErrNotBlocked {
		return ended, a.Err
	}
	r.blocked = nil
	return ended, nil
}

// unblocks notes what the answer to a statement says of a block.
func (r *Run) unblocks(sql string, a Answer) (over bool) {
	if sql != mariadb.UnblockCommits || (a.Err != nil && a.Code != mariadb.ErrNotBlocked) {
		return false
	}
	r.blocked = nil
	return true
}

// blockAgain asks, where it is not known whether commits are blocked, for that once more, without
// waiting for anybody.
func (r *Run) blockAgain(ctx context.Context, s Servers, st Step) bool {
	if s.Verify(ctx) != nil {
		return false
	}
	a := s.Execute(ctx, []Call{{Server: st.Server, SQL: strings.Join(st.speaks.BlockCommits(0), ";"), Limit: statementLimit}})[0]
	switch {
	case a.Err == nil || mariadb.CommitsAreBlocked(a.Code, a.Err):
		r.blockedOn = a.Connection
		r.passed(s, st, "")
		return true
	case a.Known && !errors.Is(a.Err, ErrNotSent):
		r.refused(ctx, s, st, a.Err)
	default:
		r.sent = s.Now()
	}
	return false
}

// sessionReporter is a Servers that knows on which connection a server's lock was last verified; zero for none.
type sessionReporter interface {
	Session(server string) uint64
}

// stillBlocked reports, after a verification, whether the promotion st may rely on the block. The block ends
// with its connection, and a privileged account can then commit what the new primary lacks.
func (r *Run) stillBlocked(ctx context.Context, c Cluster, s Servers, st Step) bool {
	reporter, able := s.(sessionReporter)
	required := r.blocked != nil && r.blockedOn != 0 && !r.blocked.soft
	if !required || !able || c.NoLocks {
		return true
	}
	switch server := r.blocked.Server; reporter.Session(server) {
	case r.blockedOn:
		return true
	case 0:
		r.attempt.problem = "the connection that blocks commits on " + server + " does not answer"
	default:
		r.refused(ctx, s, st, errors.New("the connection that blocked commits on "+server+" was lost: repeat the command"))
	}
	return false
}
