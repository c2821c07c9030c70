package main

import (
	"context"
	"database/sql"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-ha/lockstep/election/leader"
	"github.com/lockstep-ha/lockstep/monitor"
	_ "github.com/lockstep-ha/lockstep/monitor/routing/sqldriver"
)

// serve returns when ctx has ended, and the monitor and the leader have handed their roles over.
func serve(ctx context.Context, m *monitor.Monitor, election leader.Config, dsn string) error {
	elector, err := leader.New(election)
	if err != nil {
		return err
	}
	db, err := sql.Open("lockstep", dsn)
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }()
	db.SetMaxIdleConns(20) // your usual concurrency; with the default of 2, each burst logs in again

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return m.Run(ctx) })
	group.Go(func() error {
		return elector.Run(ctx, func(leading context.Context) error { return record(leading, db, elector.Status().Leader) })
	})
	return group.Wait()
}

// record inserts a row every second until ctx ends. During a failover, the insert waits for the next primary.
func record(ctx context.Context, db *sql.DB, instance string) error {
	for {
		if _, err := db.ExecContext(ctx, "INSERT INTO runs (instance) VALUES (?)", instance); err != nil && ctx.Err() == nil {
			slog.WarnContext(ctx, "the run may not be recorded", "error", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
	}
}
