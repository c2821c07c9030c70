package routing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/commits"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/routing/internal/statement"
)

const (
	// replicaWait is the least time for which a doubtful commit waits for a replica, as on the write port by default.
	replicaWait = 15 * time.Second
	// maxCheckPause is what the pause between the checks of such a commit grows to.
	maxCheckPause = 250 * time.Millisecond
	// spareLife is for how long the spare session is kept after a check.
	spareLife = 2 * time.Second
)

// checkSession is a session on which the server can be asked about a commit.
type checkSession uint8

const (
	// ownSession has made the commit. It needs no login, but forgets its ROW_COUNT() and its warnings.
	ownSession checkSession = iota
	// spareSession is opened for the check, which a limit on connections can prevent.
	spareSession
)

var (
	errPutOff    = errors.New("the check needs the session, whose rows are still open")
	errReplaced  = errors.New("the server is no longer the primary")
	errTurnedOff = errors.New("semi-sync has been turned off")
)

// commitChecker applies the rule of package commits to one server. It has no goroutine: the callers whose commits are suspect
// take turns to ask the server, and one answer serves all replies that arrived before it.
type commitChecker struct {
	node       *Node
	verdict    atomic.Pointer[commits.Verdict]
	unanswered unanswered
	// turnedOff is set if the server's last answer has shown settings that are not lossless.
	turnedOff atomic.Bool

	// turn guards the fields below. A mutex would stop the virtual time of an application's test.
	turn    chan struct{}
	ledger  commits.Ledger
	query   commits.Query
	spare   session
	closing *time.Timer
}

func newCommitChecker(n *Node) *commitChecker {
	k := &commitChecker{node: n, turn: make(chan struct{}, 1)}
	k.verdict.Store(&commits.Verdict{Active: true})
	return k
}

// await returns nil once the reply to a commit, which has just arrived, may be passed on.
func (k *commitChecker) await(caller context.Context, m *commit, sessions []checkSession) error {
	r, arrived := k.node.r, time.Now()
	waited := arrived.Sub(m.began) >= k.verdict.Load().Path.Slow()
	ctx, cancel := r.checkContext(caller)
	defer cancel()
	time.Sleep(time.Nanosecond) // a query covers only the replies of an earlier instant
	for since, pause := arrived, commits.ReadGap; ; pause = min(2*pause, maxCheckPause) {
		failure := k.refresh(ctx, since, m, sessions)
		if safe, err := k.verdict.Load().Judge(arrived); safe || err != nil {
			return err
		}
		st := r.state.Load()
		i := slices.Index(st.nodes, k.node)
		switch replaced, switchover := st.last != k.node, m.rc.drained.Load(); {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case failure != nil && since.Equal(arrived) && !slices.Contains(sessions, ownSession):
			return errPutOff
		case switchover && replaced && i >= 0 && st.servers[i].Readable:
			return nil // a former primary becomes a replica only if its successor has all that it has confirmed
		case switchover: // which may have closed the sessions
		case failure != nil:
			return fmt.Errorf("the check failed: %v", failure) //nolint:errorlint // database/sql repeats a statement after ErrBadConn
		case replaced:
			return errReplaced
		case k.turnedOff.Load() && waited: // the replica may stay away for long
			return errTurnedOff
		case k.turnedOff.Load():
			return nil // as for any commit of an asynchronous cluster
		}
		r.hurry()
		since = time.Now()
		if pauseFor(ctx, nil, pause) != nil {
			return context.Cause(ctx)
		}
	}
}

// checkContext has the caller's values, which a dialer may need. Like a COMMIT, a check outlasts the caller's context by
// DialTimeout, because the caller needs to know the outcome.
func (r *Router) checkContext(caller context.Context) (context.Context, func()) {
	limit := max(r.opts.HoldWrites, replicaWait)
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(caller))
	overdue := time.AfterFunc(limit, func() { cancel(commits.Overdue(limit)) })
	stopLate := context.AfterFunc(caller, func() { time.AfterFunc(r.opts.DialTimeout, func() { cancel(caller.Err()) }) })
	stopClosed := context.AfterFunc(r.open, func() { cancel(ErrClosed) })
	return ctx, func() {
		overdue.Stop()
		stopLate()
		stopClosed()
		cancel(nil)
	}
}

// refresh makes a new verdict, and asks the server unless somebody has done so since an instant.
func (k *commitChecker) refresh(ctx context.Context, since time.Time, m *commit, sessions []checkSession) (err error) {
	select {
	case k.turn <- struct{}{}:
		defer func() { <-k.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !k.verdict.Load().ReadAt.After(since) {
		for _, on := range sessions {
			if err = k.read(ctx, on, m); err == nil {
				break
			}
		}
	}
	// The positions of the replicas say nothing about this server once another may have written.
	st, replication := k.node.r.state.Load(), commits.Replication{}
	if n, _ := st.writable(Now()); n == k.node {
		replication = st.replication
	}
	replication.SemiSync = true // as in read
	if st.replication.Stalled {
		k.ledger.Distrust()
	}
	v := k.ledger.Settle(&replication)
	k.verdict.Store(&v)
	if v.Calm {
		k.unanswered.forget(v.ReadAt.Add(-v.Path.Slow()))
	}
	return err
}

// read asks the server on one session, and gives the answer to the ledger.
func (k *commitChecker) read(ctx context.Context, on checkSession, m *commit) error {
	ctx, cancel := context.WithTimeout(ctx, replicaWait) // a server that hangs must not keep the turn for all of HoldWrites
	defer cancel()
	s := m.rc.session
	if on == spareSession {
		if err := k.openSpare(ctx); err != nil {
			return err
		}
		s = k.spare
		defer k.closing.Reset(spareLife)
	} else if m.query != commitStatement {
		m.c.forgottenOn, m.c.forgotten = k.node, m.c.forgotten|statement.Diagnostics
	}
	sent := time.Now()
	status, err := k.query.Read(ctx, func(ctx context.Context, statements ...string) ([]sqlrows.Table, error) {
		return k.ask(ctx, s, statements)
	})
	switch {
	case err == nil && status.Logged.IsEmpty(): // the plugin was uninstalled, and its counters have gone with it
		k.ledger.Refuse(sent)
	case err == nil:
		// The commit began under lossless semi-sync. Whatever the settings are now, a count that has changed needs a replica.
		k.turnedOff.Store(!status.Lossless)
		status.Lossless, status.FellBack = true, false
		k.ledger.Record(status, sent, time.Now())
	case on == ownSession && classify(err) == failNone && s.IsValid() && ctx.Err() == nil:
		k.ledger.Refuse(sent) // the view's probes take the place of the query
		return nil
	}
	return err
}

// ask sends the statements one by one, because the DSN may not allow several at once.
func (k *commitChecker) ask(ctx context.Context, s session, statements []string) (tables []sqlrows.Table, _ error) {
	for _, query := range statements {
		sent := time.Now()
		table, err := queryTable(ctx, s, query)
		if err != nil {
			return tables, err
		}
		k.ledger.Path.Measure(time.Since(sent))
		tables = append(tables, table)
	}
	return tables, nil
}

// openSpare logs in unless the spare session still works. That session is in no pool, and does not hold up a switchover.
func (k *commitChecker) openSpare(ctx context.Context) error {
	if k.spare != nil && k.spare.ResetSession(ctx) == nil && k.spare.IsValid() {
		return nil
	}
	k.dropSpare()
	ctx, cancel := context.WithTimeout(ctx, k.node.r.opts.DialTimeout)
	defer cancel()
	dc, err := k.node.open(ctx, new(timeoutLog))
	if err != nil {
		return err
	}
	if k.spare, err = sessionOf(dc); err != nil {
		return errors.Join(err, dc.Close())
	}
	k.closing = time.AfterFunc(spareLife, func() { k.closeSpare(context.Background()) })
	return nil
}

// closeSpare ends the spare session after the check that is using it, and reports whether there was one.
func (k *commitChecker) closeSpare(ctx context.Context) bool {
	select {
	case k.turn <- struct{}{}:
		defer func() { <-k.turn }()
		return k.dropSpare()
	case <-ctx.Done():
		return false
	}
}

func (k *commitChecker) dropSpare() bool {
	if k.spare == nil {
		return false
	}
	k.closing.Stop()
	_ = k.spare.Close() // it holds nothing
	k.spare = nil
	return true
}
