// The stretches of the life in which the shop has a MyISAM table.

package life

import (
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// searchIndex is a MyISAM table with its writer. It lasts for one event, because it would keep every crashed primary from
// healing by itself.
type searchIndex struct {
	table  string
	writer *testdb.Writer
}

// startIndex creates the table, and writes to it through whichever daemon runs.
func (l *life) startIndex() {
	table := fmt.Sprintf("app.search%d", len(l.writers))
	l.primary.MustExec(l.t, testdb.WriterTable(table), "ALTER TABLE "+table+" ENGINE=MyISAM")
	var attempts atomic.Int64
	port := func() (string, bool) {
		time.Sleep(50 * time.Millisecond) // a stopped daemon refuses at once
		return l.daemons[int(attempts.Add(1))%len(l.daemons)].writes, true
	}
	options := testdb.WriterOptions{Table: table, Every: 100 * time.Millisecond}
	l.index = &searchIndex{table, testdb.StartWriter(l.t.Context(), port, options)}
	l.writers = append(l.writers, l.index.writer)
	require.NoError(l.t, l.index.writer.WaitAcked(l.t.Context(), 3))
	if l.primary.MySQL() { // further writes would need a single applier, as the manual says, and the life tests parallel ones
		l.index.writer.Stop()
	}
	l.awaitReplicas()
}

// convertIndex follows the advice for such tables.
func (l *life) convertIndex() {
	if l.index == nil {
		return
	}
	l.index.writer.Stop()
	l.primary.MustExec(l.t, "ALTER TABLE "+l.index.table+" ENGINE=InnoDB")
	l.index = nil
}

// crashWithIndex requires that the former primary is kept out, and follows the printed remedy.
func (l *life) crashWithIndex() {
	old := l.primary
	require.NoError(l.t, old.Kill())
	l.awaitFailover()
	l.restart(old)
	var fault monitor.FaultView
	refused := incident{old.Name() + ": unlogged_rows", func(v monitor.View) bool {
		for _, fault = range v.Faults {
			if fault.Code == "unlogged_rows" && fault.Server == old.Name() {
				return true
			}
		}
		return false
	}}
	l.awaitAgreement(refused)
	l.leader("the remedy is a rebuild", func(v monitor.View) bool {
		return refused.shownBy(v) && firstRemedy(v) == "lockstepctl rebuild "+old.Name()
	})
	l.t.Logf("  REMEDY: %s", fault.Remedy)
	require.Contains(l.t, fault.Text, l.index.table)
	require.Contains(l.t, fault.Remedy, "lockstepctl rebuild "+old.Name()+" --force")
	if strings.Contains(fault.Remedy, "ENGINE=InnoDB") {
		l.convertIndex()
	}
	l.copyTo([]*testdb.Server{old}, asAdmin("rebuild", old.Name(), "--force", "--yes")...)
}
