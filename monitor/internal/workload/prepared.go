package workload

import (
	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// Prepared reads the answer to a dialect's PreparedTransactions. Without XA_RECOVER_ADMIN, that answer can include the server's own
// transactions, so a finding is compared with a second query. The finding stands if that query fails.
func Prepared(tables []sqlrows.Table, ask func(sql string) []sqlrows.Table) (n uint64) {
	switch {
	case len(tables) > 1:
		return uint64(len(tables[1].Rows))
	case len(tables) > 0 && len(tables[0].Rows) > 0:
		n, _, _ = tables[0].Row(0).Uint("prepared")
	}
	if n == 0 {
		return 0
	}
	if status := ask(processlist.ShowStatus); len(status) > 0 && len(status[0].Rows) > 0 {
		if exact, complete := processlist.CountPrepared(&status[0]); complete {
			return exact
		}
	}
	return n
}
