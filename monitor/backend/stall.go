package backend

import (
	"context"
	"fmt"
	"time"
)

// ErrStorageStalled is an ErrWriteStalled that neither a lock, a large commit nor the network explains: the server was
// executing the write all the time and InnoDB wrote nothing, or a commit waits for disk space.
var ErrStorageStalled = fmt.Errorf("%w, and the storage made no progress", ErrWriteStalled)

const storageProgress = "SHOW GLOBAL STATUS WHERE Variable_name IN ('Innodb_pages_written', 'Innodb_data_fsyncs');" +
	"SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND IN ('Query', 'Killed') AND ID=%d"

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

// commitsOnFullDisk finds a MySQL session that has logged "Disk is full" during its current commit. The process list does not show that wait.
const commitsOnFullDisk = "SELECT p.ID FROM performance_schema.error_log e JOIN information_schema.PROCESSLIST p ON p.ID=e.THREAD_ID" +
	" WHERE e.ERROR_CODE='MY-000035' AND p.STATE='waiting for handler commit' AND e.LOGGED>NOW(6)-INTERVAL p.TIME+1 SECOND LIMIT 1"

// commitAwaitsSpace is also false if the error log cannot be read, as before MySQL 8.0.22.
func (f *Fleet) commitAwaitsSpace(ctx context.Context, server string) bool {
	tables, err := f.Look(ctx, server, commitsOnFullDisk)
	return err == nil && len(tables) == 1 && len(tables[0].Rows) > 0
}
