package history

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/topology/mysql"
)

// longStatements finds what SET super_read_only would wait for, with replication queued behind it.
const longStatements = "SELECT ID FROM information_schema.PROCESSLIST" +
	" WHERE STATE LIKE 'Waiting for%lock' OR (USER='system user' AND INFO IS NOT NULL AND TIME>0) LIMIT 1"

var errPostponed = errors.New("the write is postponed, because a statement is waiting for a lock or taking long to replicate")

// visit reads one server's copy and, if allowed, adds what it lacks. It runs in the background.
type visit struct {
	fleet   executor.Cloner
	table   Table
	server  string
	access  access
	timeout time.Duration
	known   []entry
	seen    slots

	// withdrawn cancels a write that has not been sent yet.
	withdrawn atomic.Bool
	done      atomic.Bool
	task      task.Task

	// The loop reads these once done is set.
	found contents
	err   error
	// unsealed is true if a failed write, also that of an earlier visit, may have left super_read_only off.
	unsealed bool
}

func (v *visit) run(ctx context.Context) {
	defer v.done.Store(true)
	if !v.unsealed {
		v.err = v.synchronize(ctx)
	}
	if v.unsealed && !v.withdrawn.Load() {
		err := v.send(ctx, mysql.Dialect{}.Reseal(), 0)
		v.unsealed, v.err = err != nil, errors.Join(v.err, err)
	}
}

func (v *visit) synchronize(ctx context.Context) (err error) {
	v.found, err = v.table.read(ctx, v.fleet, v.server, func(d digest) bool { return v.seen.has(d) || contains(v.known, d) })
	if err != nil || !v.access.write || v.emptied() {
		return err
	}
	batch := v.found.slots.place(merge(v.known, v.found.entries))
	if len(batch) == 0 {
		return nil
	}
	statements := []string{v.table.upsert(batch)}
	if !v.found.exists {
		statements = append(v.table.create(), statements...)
	}
	// super_read_only is left alone where it is off: turning it off again could undo a concurrent demotion.
	sql := "SET SESSION sql_log_bin=0;" + strings.Join(statements, ";")
	if v.access.unseal {
		if err := v.checkQuiet(ctx); err != nil {
			return err
		}
		sql = mysql.Dialect{}.Unlogged(statements...)
	}
	if v.withdrawn.Load() {
		return nil
	}
	if err := v.send(ctx, sql, v.access.session); err != nil {
		v.unsealed = v.access.unseal
		return err
	}
	for _, p := range batch {
		v.found.slots[p.slot] = p.entry.digest
	}
	return nil
}

// emptied reports whether the copy has lost all rows since the last visit.
func (v *visit) emptied() bool { return v.seen != slots{} && v.found.slots == slots{} }

func (v *visit) checkQuiet(ctx context.Context) error {
	tables, err := v.fleet.Look(ctx, v.server, longStatements)
	if len(tables) > 0 && len(tables[0].Rows) > 0 {
		return errPostponed
	}
	return err
}

// send ignores the end of ctx, because half a batch would leave super_read_only off.
func (v *visit) send(ctx context.Context, sql string, session uint64) error {
	ctx, cancel := task.WithTimeout(context.WithoutCancel(ctx), v.timeout)
	defer cancel()
	return v.fleet.Lengthy(ctx, v.server, shortWaits+sql, session)
}
