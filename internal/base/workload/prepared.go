package workload

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

// Prepared reads the answer to a dialect's PreparedTransactions. Without XA_RECOVER_ADMIN, that answer can include the server's own
// transactions, so a finding is compared with a second query. The finding stands if that query fails.
func Prepared(reply Reply, ask func(sql string) []sqlrows.Table) (n uint64, err error) {
	switch tables := reply.Tables; {
	case reply.Code == sqlcode.CannotConvertString: // a client's statement has ended the batch before its exact part
		if list := ask("XA RECOVER"); len(list) > 0 {
			return uint64(len(list[0].Rows)), nil
		}
		return 0, fmt.Errorf("%w (a running statement hides the transactions: wait until it has ended, "+
			"or grant XA_RECOVER_ADMIN to the monitor)", reply.Err)
	case len(tables) == 0:
		return 0, reply.Err
	case len(tables) > 1:
		return uint64(len(tables[1].Rows)), nil
	case len(tables[0].Rows) > 0:
		n, _, _ = tables[0].Row(0).Uint("prepared")
	}
	if n == 0 {
		return 0, nil
	}
	if status := ask(processlist.ShowStatus); len(status) > 0 && len(status[0].Rows) > 0 {
		if exact, complete := processlist.CountPrepared(&status[0]); complete {
			return exact, nil
		}
	}
	return n, nil
}
