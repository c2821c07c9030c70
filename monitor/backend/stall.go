package backend

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// ErrStorageStalled is an ErrWriteStalled that neither a lock, a large commit nor the network explains: the server was
// executing the write all the time, and InnoDB wrote nothing.
var ErrStorageStalled = fmt.Errorf("%w, and the storage made no progress", ErrWriteStalled)

// storageProgress avoids information_schema.PROCESSLIST, which needs a temporary file and so can hang on stalled storage.
const storageProgress = "SHOW GLOBAL STATUS WHERE Variable_name IN ('Innodb_pages_written', 'Innodb_data_fsyncs');" + processlist.Show

// writeState is what a server shows about a write. It is zero if the server does not answer, or the session is idle or gone.
type writeState struct {
	// counters change while InnoDB writes.
	counters string
	awaits   processlist.Lock
}

// writeWatch finds out why a session's write takes long.
type writeWatch struct {
	read func() writeState
	// stop cancels the first reading, unless that has begun.
	stop func() bool
	// first ends the watch, and returns the reading from half of the timeout.
	first func() writeState
}

func (f *Fleet) watchWrite(ctx context.Context, server string, session uint64) writeWatch {
	read := func() writeState { return f.readWriteState(ctx, server, session) }
	answer := make(chan writeState, 1)
	stop := sync.OnceValue(time.AfterFunc(f.cfg.Timing.Timeout/2, func() { answer <- read() }).Stop)
	return writeWatch{read: read, stop: stop, first: sync.OnceValue(func() writeState {
		if stop() {
			return writeState{}
		}
		return <-answer
	})}
}

// stoodStill reports whether the session is still writing, waits for no lock, and the storage has done nothing since the
// first reading.
func (w writeWatch) stoodStill() bool {
	before := w.first()
	return before.counters != "" && before.awaits == processlist.NoLock && before == w.read()
}

// withLock adds the lock for which the session was waiting, if any, to the error of its write.
func (w writeWatch) withLock(err error) error {
	if lock := w.first().awaits; lock != processlist.NoLock {
		return &processlist.LockWaitError{Lock: lock, Err: err}
	}
	return err
}

func (f *Fleet) readWriteState(ctx context.Context, server string, session uint64) (state writeState) {
	tables, err := f.Look(ctx, server, storageProgress)
	thread, executing := findExecuting(tables, session)
	if err != nil || !executing {
		return writeState{}
	}
	for i := range tables[0].Rows {
		state.counters += tables[0].Row(i).String("Value") + " "
	}
	state.awaits = processlist.AwaitedLock(thread.State)
	return state
}

// findExecuting returns a session if it is in a statement. The last of the tables is the process list.
func findExecuting(tables []sqlrows.Table, session uint64) (processlist.Thread, bool) {
	if len(tables) == 0 {
		return processlist.Thread{}, false
	}
	for _, t := range processlist.Threads(tables[len(tables)-1]) {
		if t.ID == session {
			return t, t.Executing()
		}
	}
	return processlist.Thread{}, false
}
