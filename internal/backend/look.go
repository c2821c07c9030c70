package backend

import (
	"context"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// scanLimit bounds a query whose time grows with the server's tables or binary logs.
const scanLimit = 10 * time.Minute

// shortLockWait may stay in effect on the shared connection.
const shortLockWait = "SET SESSION lock_wait_timeout=1"

// onlyReads reports whether each statement is a SELECT, a SHOW or shortLockWait.
func onlyReads(sql string) bool {
	for statement := range strings.SplitSeq(strings.TrimSuffix(sql, ";"), ";") {
		if !strings.HasPrefix(statement, "SELECT ") && !strings.HasPrefix(statement, "SHOW ") && statement != shortLockWait {
			return false
		}
	}
	return true
}

// shareable reports whether statements may be repeated, and leave nothing on their connection.
func shareable(sql string) bool {
	return sql == serversql.WriteLock || sql == serversql.ConfirmWriteLock || onlyReads(sql) && !strings.Contains(sql, "GET_LOCK")
}

// listsTables reports whether statements silently omit the tables that the account may not see. Only a new login has the
// account's current global privileges.
func listsTables(sql string) bool { return strings.Contains(sql, "information_schema.TABLES") }

// Look asks a server on a side connection, which holds no lock: for what may take long there. Statements other
// than SELECT and SHOW get a connection of their own.
func (f *Fleet) Look(ctx context.Context, server, sql string) ([]sqlrows.Table, error) {
	return f.prober(server).askAside(ctx, sql, f.cfg.Timing.Timeout)
}

// Scan is Look for a query that may take minutes. It gives up when the lock connection ends. It is for package monitor.
func (f *Fleet) Scan(ctx context.Context, server, sql string) ([]sqlrows.Table, error) {
	p := f.prober(server)
	before := p.lockRow()
	ctx, stop := watch(ctx, f.cfg.Timing.Timeout, f.cfg.Timing.Interval, func() bool {
		row := p.lockRow()
		return !row.Answered || row.Session != before.Session
	})
	defer stop()
	if allowance.PurposeOf(ctx) != allowance.Safety { // a safety check must not wait for other scans
		ctx = allowance.For(ctx, allowance.Scan)
	}
	return p.askAside(ctx, sql, scanLimit)
}

// boundReads bounds a query here and its reads on the server, where a wait for a table lock would outlive the connection.
func boundReads(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(serversql.WithProbeLimit(ctx, limit), limit)
}

func (p *prober) askAside(ctx context.Context, sql string, limit time.Duration) ([]sqlrows.Table, error) {
	l, err := p.borrowFor(ctx, allowance.PurposeOf(ctx), sql, shareable(sql) && !listsTables(sql))
	if err != nil {
		return nil, err
	}
	ctx, cancel := boundReads(ctx, limit)
	defer cancel()
	tables, err := l.start(ctx, sql)
	l.end(err)
	if err != nil {
		return nil, err
	}
	return tables, nil
}
