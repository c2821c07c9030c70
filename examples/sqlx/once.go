package main

import (
	"context"
	"database/sql"

	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// once commits work at most once for an id, however often it is called. It needs this table:
//
//	CREATE TABLE requests (id VARBINARY(64) PRIMARY KEY, repeats INT NOT NULL DEFAULT 0) ENGINE=InnoDB
func once(ctx context.Context, r *routing.Router, id string, work func(*sql.Tx) error) (routing.Token, error) {
	return r.Write(ctx, func(tx *sql.Tx) error {
		// This waits for an earlier attempt that is still committing.
		res, err := tx.ExecContext(ctx, "INSERT INTO requests (id) VALUES (?) ON DUPLICATE KEY UPDATE repeats = repeats + 1", id)
		if err != nil {
			return err
		}
		if n, err := res.RowsAffected(); err != nil || n == 2 { // 2: an earlier attempt has done the work
			return err
		}
		return work(tx)
	}, routing.RetryUnknown())
}
