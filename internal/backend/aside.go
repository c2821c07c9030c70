package backend

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

var (
	errWithdrawn    = errors.New("the statements were withdrawn before they were sent")
	errStillRunning = errors.New("the server is still executing the same statements")
)

// stateKey is the allowance.Copy key of all writes of the state table. They change the same rows.
const stateKey = "state"

// Lengthy runs statements that change a server and may take hours, on a connection of
// its own, which sees to it that the lock is held by session, where that is not zero,
// when they begin.
func (f *Fleet) Lengthy(ctx context.Context, server, sql string, session uint64) error {
	return f.lengthy(ctx, Action{Server: server, SQL: sql, Session: session}, new(allowance.Batch)).Err
}

// aside carries out an Aside action.
func (f *Fleet) aside(ctx context.Context, a Action) Outcome {
	done, succeeded, unsent := make(chan Outcome, 1), make(chan struct{}), make(chan struct{})
	batch := allowance.Post(ctx, allowance.Content{Server: a.Server, SQL: a.SQL, LockSession: a.Session})
	if allowance.PreflightOf(ctx, a.Server) != nil {
		a.Limit += allowance.PreflightTime
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), a.Limit)
		defer cancel()
		defer f.cfg.Wake()
		o := f.lengthy(ctx, a, batch)
		if o.Result == Done {
			close(succeeded)
		} else if batch.Delivery().Stage == allowance.Dropped {
			close(unsent)
		}
		done <- o
	}()
	select {
	case o := <-done:
		return o
	case <-ctx.Done():
		return Outcome{Err: ctx.Err(), Session: batch.Delivery().Connection, Succeeded: succeeded, Unsent: unsent}
	}
}

// lengthy gets a connection for a batch, and sends the batch if it is still wanted.
func (f *Fleet) lengthy(ctx context.Context, a Action, batch *allowance.Batch) Outcome {
	defer batch.Drop()
	p := f.prober(a.Server)
	if allowance.WritesState(ctx) {
		p.stateWrites.Add(1)
		defer p.stateWrites.Add(-1)
	}
	t, err := p.awaitTurn(ctx, allowance.Operation)
	if err != nil {
		return Outcome{Result: NotDone, Err: fmt.Errorf("%w: %w", ErrShut, err)}
	}
	defer t.release()
	s, fresh, err := t.connectForBatch(ctx)
	if err != nil {
		return Outcome{Result: NotDone, Err: err}
	}
	sent := allowance.Copy{Key: a.SQL, Connection: s.id, Boot: s.boot, SeenAt: f.cfg.Now()}
	if allowance.WritesState(ctx) {
		sent.Key = stateKey
	}
	running, err := p.runningCopy(ctx, s, sent)
	if preflight := allowance.PreflightOf(ctx, a.Server); preflight != nil && err == nil && running == 0 {
		if err := preflight(ctx, s.preflightQuery); err != nil {
			s.goodbye()
			return Outcome{Result: NotDone, Err: err}
		}
	}
	switch {
	case err != nil:
		s.close()
		return Outcome{Result: NotDone, Err: err}
	case running != 0: // as if the answer to that copy had been lost again
		s.goodbye()
		return Outcome{Err: fmt.Errorf("%w, on connection %d", errStillRunning, running), Session: running}
	case !p.stillHolds(a.Session, s):
		s.goodbye()
		return Outcome{Result: NotDone, Err: ErrNotHeld}
	case !batch.Depart(s.id, f.cfg.Now()):
		s.goodbye()
		return Outcome{Result: NotDone, Err: errWithdrawn}
	}
	if sent.Key != stateKey { // a newer state may follow a write that is merely slow
		p.copies.Add(sent)
	}
	o := p.sendBatch(ctx, s, fresh, a)
	if p.copies.Remove(s.id); o.Result == ResultUnknown {
		p.copies.Add(sent)
	} else {
		batch.Finish(f.cfg.Now(), Code(o.Err))
	}
	return o
}

func (s *session) preflightQuery(ctx context.Context, sql string) ([]sqlrows.Table, uint16, error) {
	tables, err := s.send(ctx, sql)
	return tables, Code(err), err
}

// stillHolds reports whether the lock connection is the given one, if any, and s has reached the same run of the server. A
// restarted server gives the ID to another session.
func (p *prober) stillHolds(lockSession uint64, s *session) bool {
	row := p.lockRow()
	return lockSession == 0 || row.Session == lockSession && max(s.boot-p.boot.Load(), p.boot.Load()-s.boot) <= 1
}

// runningCopy returns the connection on which the server is executing an earlier copy of a batch, or zero. A killed copy
// does not count, because the rest of its batch is skipped.
func (p *prober) runningCopy(ctx context.Context, s *session, next allowance.Copy) (uint64, error) {
	earlier := p.copies.Of(next.Key, next.Boot)
	if len(earlier) == 0 {
		return 0, nil
	}
	tables, err := s.send(ctx, processlist.Show) // it needs no space on the server's disks
	if err != nil && Code(err) == 0 {
		return 0, fmt.Errorf("read process list: %w", err)
	}
	var threads []processlist.Thread
	if len(tables) > 0 {
		threads = processlist.Threads(tables[0])
	}
	for _, id := range earlier {
		p.copies.Remove(id)
		if slices.ContainsFunc(threads, func(t processlist.Thread) bool { return t.ID == id && t.Executing() && !t.Killed() }) {
			next.Connection = id
			p.copies.Add(next)
			return id, nil
		}
	}
	return 0, nil
}

// sendBatch sends the statements behind their guards, and ends the session.
func (p *prober) sendBatch(ctx context.Context, s *session, fresh string, a Action) Outcome {
	o, statements := Outcome{Result: Done}, a.SQL
	if a.Session != 0 {
		statements = p.f.cfg.Names.GuardStatement(a.Session) + ";" + statements
	}
	o.Tables, o.Err = s.Query(ctx, fresh+statements)
	if fresh != "" && len(o.Tables) > 0 {
		o.Tables = o.Tables[1:]
	}
	if o.Err == nil {
		s.goodbye()
		return o
	}
	if o.Result = ResultUnknown; Code(o.Err) != 0 {
		o.Result = NotDone
	}
	s.close()
	return o
}
