package backend

import (
	"context"
	"fmt"
	"time"
)

// ErrStorageStalled is an ErrWriteStalled that neither a lock, a large commit nor the network explains: the server was
// executing the write all the time, and InnoDB wrote nothing.
var ErrStorageStalled = fmt.Errorf("%w, and the storage made no progress", ErrWriteStalled)

const stillExecuting = "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND IN ('Query', 'Killed') AND ID=%d"

const storageProgress = "SHOW GLOBAL STATUS WHERE Variable_name IN ('Innodb_pages_written', 'Innodb_data_fsyncs');" + stillExecuting

// watchStorage observes a server if a session's write takes long. stoodStill ends that, and reports whether the session
// is still writing and the storage has done nothing since the first look.
func (f *Fleet) watchStorage(ctx context.Context, server string, session uint64) (stoodStill, stop func() bool) {
	first := make(chan string, 1)
	timer := time.AfterFunc(f.cfg.Timing.Timeout/2, func() { first <- f.storageCounters(ctx, server, session) })
	return func() bool {
		if timer.Stop() {
			return false
		}
		before := <-first
		return before != "" && before == f.storageCounters(ctx, server, session)
	}, timer.Stop
}

// storageCounters returns values that change while InnoDB writes; "" if they cannot be read, or the session is idle or gone.
func (f *Fleet) storageCounters(ctx context.Context, server string, session uint64) (counters string) {
	tables, err := f.Look(ctx, server, fmt.Sprintf(storageProgress, session))
	if err != nil || len(tables) != 2 || len(tables[1].Rows) == 0 {
		return ""
	}
	for i := range tables[0].Rows {
		counters += tables[0].Row(i).String("Value") + " "
	}
	return counters
}
