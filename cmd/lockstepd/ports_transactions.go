package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
)

// For the InnoDB status, MariaDB copies every running statement in full, and commits nothing meanwhile. While large statements run,
// a drain therefore reads INNODB_TRX, although that table gives at most ten current answers in a second. On both flavours,
// it also does so if the status is truncated.

const (
	innodbStatus = "SHOW ENGINE INNODB STATUS"
	// statusIfCheap returns an empty status from about 16 MB of statements on. The process list cuts their text at 64 KB,
	// but a session uses up to four times the size of its statement.
	statusIfCheap = "IF (SELECT SUM(MEMORY_USED) FROM information_schema.PROCESSLIST WHERE LENGTH(INFO_BINARY)>=65535)>=64000000" +
		" THEN SELECT '','',''; ELSE " + innodbStatus + "; END IF"

	// currentTransactions takes a mark and a wait in seconds. It lists the mark if the table shows one of these very statements, which
	// proves that the cache was renewed since the batch began, possibly by another reader.
	currentTransactions = "START TRANSACTION WITH CONSISTENT SNAPSHOT;DO %[1]d, SLEEP(%.3[2]f);" +
		"SELECT IF(trx_mysql_thread_id=CONNECTION_ID() AND LOCATE('%[1]d',trx_query),%[1]d,trx_mysql_thread_id), " +
		serversql.TransactionAge + " FROM information_schema.INNODB_TRX;COMMIT AND NO CHAIN NO RELEASE"
	// cacheRest is a little more than the time for which nobody may read the table before the server renews it.
	cacheRest = 105 * time.Millisecond
	// cacheRows fit into the cache, which silently leaves out what exceeds 16 MB.
	cacheRows = 5000
	// maxStaleReads is after how many old answers in a row a drain leaves the table to its other readers.
	maxStaleReads = 2
)

// cacheUse is what one drain knows of the cache behind INNODB_TRX.
type cacheUse struct {
	readAt     time.Time
	staleReads int
}

// transactions lists the connections that have an open transaction now.
func (r *activityReader) transactions(ctx context.Context) (ages, error) {
	if _, flavor := topology.ParseVersion(r.version); flavor == topology.MariaDB && r.cache.staleReads < maxStaleReads {
		status, err := r.status(ctx, statusIfCheap)
		switch _, refused := errors.AsType[*mysql.MySQLError](err); {
		case refused: // the process list needs space for a temporary table
		case err != nil:
			return nil, err
		case status != "":
			return r.listedIn(ctx, status)
		default:
			if ids, current, err := r.cachedTransactions(ctx); current || err != nil {
				return ids, err
			}
		}
	}
	status, err := r.status(ctx, innodbStatus)
	if err != nil {
		return nil, err
	}
	return r.listedIn(ctx, status)
}

// listedIn reads the transactions from a status, or from INNODB_TRX if the status is truncated.
func (r *activityReader) listedIn(ctx context.Context, status string) (ages, error) {
	ids, truncated := inTransaction(status)
	for truncated != nil && r.cache.staleReads < maxStaleReads {
		shared := time.Now().Truncate(readOnlyEvery).Add(readOnlyEvery) // every drain of the server needs the table now
		if listed, current, err := r.readCache(ctx, max(time.Until(shared), 0)); current || err != nil {
			return listed, err
		}
	}
	return ids, truncated
}

func (r *activityReader) status(ctx context.Context, query string) (status string, err error) {
	var engine, name string
	err = r.QueryRowContext(ctx, query).Scan(&engine, &name, &status)
	return status, err
}

func (r *activityReader) cachedTransactions(ctx context.Context) (ids ages, current bool, err error) {
	select {
	case <-time.After(cacheRest - time.Since(r.cache.readAt)):
	case <-ctx.Done():
		return nil, false, ctx.Err()
	}
	return r.readCache(ctx, 0)
}

func (r *activityReader) readCache(ctx context.Context, wait time.Duration) (ids ages, current bool, err error) {
	mark := uint64(time.Now().UnixNano()) // far above any connection's ID
	ids, err = r.ids(ctx, fmt.Sprintf(currentTransactions, mark, wait.Seconds()))
	r.cache.readAt = time.Now()
	if _, refused := errors.AsType[*mysql.MySQLError](err); refused { // the batch has ended before its COMMIT
		ids = nil
		_, err = r.ExecContext(ctx, "ROLLBACK AND NO CHAIN NO RELEASE")
	}
	if _, own := ids[mark]; err != nil || !own || len(ids) > cacheRows {
		r.cache.staleReads++
		return nil, false, err
	}
	r.cache.staleReads = 0
	delete(ids, mark)
	return ids, true, nil
}
