package planning

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// nonePrepared is the kind of step that fails if a read-only server has prepared XA transactions, which it could still
// commit. They may have been prepared since the plan was made.
type nonePrepared struct{ dialect dialect.Dialect }

func (n nonePrepared) describe() (text, undo string) { return n.dialect.PreparedTransactions(), "" }

func (n nonePrepared) poll(x *execution) result {
	ask := func(sql string) Answer {
		return x.s.Execute(x.ctx, []Call{{Server: x.step.Server, SQL: sql, Limit: statementLimit, Reads: true}})[0]
	}
	a := ask(n.dialect.PreparedTransactions())
	reply := workload.Reply{Tables: a.Tables, Err: a.Err, Code: a.Code}
	switch count, err := workload.Prepared(reply, func(sql string) []sqlrows.Table { return ask(sql).Tables }); {
	case count > 0:
		return fail(fmt.Errorf("%d XA transactions are prepared, which no other server would receive: "+
			"commit them or roll them back", count))
	case err != nil:
		return fail(err)
	}
	return done("")
}
