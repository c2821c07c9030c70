package routing

import (
	"cmp"
	"context"
	"database/sql/driver"
	"io"
	"reflect"

	"github.com/lockstep-ha/lockstep/monitor/routing/internal/statement"
)

// fullRows is what the driver's rows can do.
type fullRows interface {
	driver.RowsColumnScanner
	driver.RowsNextResultSet
	driver.RowsColumnTypeDatabaseTypeName
	driver.RowsColumnTypeNullable
	driver.RowsColumnTypePrecisionScale
	driver.RowsColumnTypeScanType
}

// queried finishes a statement of Query that has begun to answer. Rows from the primary are wrapped, so that their errors
// tell that it was lost.
func (c *conn) queried(ctx context.Context, m commit, rows driver.Rows, info statement.Info) (driver.Rows, error) {
	c.settled()
	full, ok := rows.(fullRows)
	if !ok || !c.real.pool.write {
		m.unlist(false)
		return rows, nil
	}
	w := &primaryRows{fullRows: full, c: c, commit: m, commits: !c.tx && info.Needs == statement.Primary}
	if c.writes() || c.tx || info.Needs == statement.Primary {
		w.ctx = ctx
	}
	// Many callers take the first row, or the absence of an error, for success, and ignore the error of Close.
	if m.rc != nil {
		open := len(full.Columns()) > 0 || full.HasNextResultSet()
		if err := w.confirm(!open); err != nil {
			if open {
				c.real.cut() // the rest of the result may never come
			}
			_ = full.Close()
			return nil, err
		}
	}
	c.reading = w
	return w, nil
}

// primaryRows are rows from the primary.
type primaryRows struct {
	fullRows
	c *conn
	// ctx is set where the statement may have been a write.
	ctx context.Context
	// commits is set if the statement may commit something, so that an error leaves its outcome unknown.
	commits bool
	// commit is zero once the whole result has been confirmed.
	commit commit
}

// confirm checks what the server has reported so far. Only after the last result is the session free for that.
func (r *primaryRows) confirm(last bool) error {
	if r.commit.rc == nil || r.commit.rc != r.c.real {
		return nil
	}
	sessions := []checkSession{spareSession}
	if last {
		// The driver takes no statement while it watches the context of the rows.
		if err := r.fullRows.Close(); err != nil {
			return r.judge(err)
		}
		sessions = append(sessions, ownSession)
	}
	err := r.commit.confirm(r.ctx, false, sessions...)
	if last || err != nil {
		r.commit = commit{}
	}
	return err
}

// ended is judge for a call that returns io.EOF at the end of a result.
func (r *primaryRows) ended(err error) error {
	if err == io.EOF && r.commit.rc != nil { //nolint:errorlint // the driver's contract is the bare value
		return cmp.Or(r.confirm(!r.HasNextResultSet()), err)
	}
	return r.judge(err)
}

// Close implements driver.Rows.
func (r *primaryRows) Close() error {
	r.c.enter()
	defer r.c.leave()
	if r.c.reading == r {
		r.c.reading = nil
	}
	err := r.judge(r.fullRows.Close())
	if err == nil {
		err = r.confirm(true)
	}
	if ctx := r.ctx; ctx != nil && err == nil && r.c.real != nil {
		r.ctx = nil
		r.c.wroteWith(ctx)
	}
	return err
}

// Next implements driver.Rows.
func (r *primaryRows) Next(dest []driver.Value) error {
	return r.ended(r.fullRows.Next(dest))
}

// NextRow implements driver.RowsColumnScanner. Package sql calls it instead of Next.
func (r *primaryRows) NextRow() error {
	return r.ended(r.fullRows.NextRow())
}

// NextResultSet implements driver.RowsNextResultSet.
func (r *primaryRows) NextResultSet() error {
	return r.ended(r.fullRows.NextResultSet())
}

// ColumnTypeScanType implements driver.RowsColumnTypeScanType.
func (r *primaryRows) ColumnTypeScanType(i int) reflect.Type {
	return r.fullRows.ColumnTypeScanType(i)
}

func (r *primaryRows) judge(err error) error {
	if err == nil || err == io.EOF { //nolint:errorlint // the driver's contract is the bare value
		return err
	}
	f := classify(err)
	r.commit = commit{}
	if r.c.real == nil {
		return err
	}
	switch {
	case r.c.gaveUp(err):
		err = r.c.interrupted(err, r.commits)
	case f == failNone:
		return err
	default:
		r.c.r.stats.writeErrors.Add(1)
		r.c.r.suspectPrimary(r.c.real.node())
		err = r.c.changed(err, r.commits && f == failLost)
	}
	if r.commits && r.ctx != nil {
		if t := callOf(r.ctx).tracker; t != nil {
			t.lost()
		}
	}
	return err
}
