package serversql

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology"
)

type probeLimitKey struct{}

// WithProbeLimit marks the SQL that a fleet sends under a context as diagnostic, so that LimitReads applies to it.
func WithProbeLimit(ctx context.Context, limit time.Duration) context.Context {
	return context.WithValue(ctx, probeLimitKey{}, limit)
}

// OnLockConnection is WithProbeLimit for the connection that holds a monitor's locks. The server must give up before the
// monitor's timeout, which would end that connection.
func OnLockConnection(ctx context.Context, timeout time.Duration) context.Context {
	return WithProbeLimit(ctx, timeout*3/4)
}

// ProbeLimit returns the limit of a context; zero for none.
func ProbeLimit(ctx context.Context) time.Duration {
	limit, _ := ctx.Value(probeLimitKey{}).(time.Duration)
	return limit
}

// LimitReads adds a limit that the server enforces to each SELECT of a batch that opens a table, unless limit is zero. It
// changes no other statement, and no setting of the session. The flavor may be unknown.
func LimitReads(batch string, limit time.Duration, flavor topology.Flavor) string {
	if limit <= 0 || !opensTable(batch) {
		return batch
	}
	var out strings.Builder
	for batch != "" {
		statement := firstStatement(batch)
		out.WriteString(limitRead(statement, limit, flavor))
		batch = batch[len(statement):]
	}
	return out.String()
}

func limitRead(statement string, limit time.Duration, flavor topology.Flavor) string {
	rest, selects := strings.CutPrefix(statement, "SELECT ")
	if !selects || !opensTable(rest) {
		return statement
	}
	ms := max(limit.Milliseconds(), 1)
	if flavor == topology.MariaDB { // SemiSyncOffForReplication takes a statement that begins with a comment for a write
		return fmt.Sprintf("SET STATEMENT max_statement_time=%g FOR %s", float64(ms)/1000, statement)
	}
	return fmt.Sprintf("/*M! SET STATEMENT max_statement_time=%g FOR */ SELECT /*+ MAX_EXECUTION_TIME(%d) */ %s",
		float64(ms)/1000, ms, rest)
}

// opensTable reports whether SQL reads from anything but the process list, which no client can lock.
func opensTable(sql string) bool {
	return strings.Count(sql, " FROM ") > strings.Count(sql, " FROM information_schema.PROCESSLIST")
}

// firstStatement includes the semicolon. A quoted name, such as that of a user's table, can contain others.
func firstStatement(batch string) string {
	var quote byte
	for i := 0; i < len(batch); i++ {
		switch c := batch[i]; {
		case quote == 0 && c == ';':
			return batch[:i+1]
		case quote == 0 && (c == '\'' || c == '"' || c == '`'):
			quote = c
		case c == quote:
			quote = 0
		case c == '\\' && quote != '`':
			i++
		}
	}
	return batch
}

// Interrupted reports whether an error code means that a query ended before it had an answer, so that a later one may succeed.
func Interrupted(code uint16) bool {
	switch code {
	case sqlcode.QueryInterrupted, sqlcode.StatementTimeout, sqlcode.QueryTimeout, sqlcode.LockWaitTimeout, sqlcode.LockDeadlock:
		return true
	}
	return false
}
