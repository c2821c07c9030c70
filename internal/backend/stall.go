package backend

import (
	"cmp"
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

// explainSilence returns the error of a write that has got no answer. The session may have reached a lock only after the
// first reading, as when a stall has ended and the probe's next statement queues behind a backup.
func (w writeWatch) explainSilence(timeout time.Duration) error {
	before, now := w.first(), writeState{}
	if before.counters != "" {
		now = w.read()
	}
	lock := cmp.Or(now.awaits, before.awaits)
	if lock == processlist.NoLock && now.counters != "" && now == before {
		return fmt.Errorf("%w (%v)", ErrStorageStalled, timeout)
	}
	return withLock(fmt.Errorf("%w (%v)", ErrWriteStalled, timeout), lock)
}

// withLock adds the lock for which a session was waiting, if any, to the error of its write.
func withLock(err error, lock processlist.Lock) error {
	if lock == processlist.NoLock {
		return err
	}
	return &processlist.LockWaitError{Lock: lock, Err: err}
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
