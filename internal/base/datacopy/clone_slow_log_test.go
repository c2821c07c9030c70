package datacopy

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

func TestSlowLogOfPerconaIsOffDuringAClone(t *testing.T) {
	t.Parallel()
	const clone = "CLONE INSTANCE"
	for name, c := range map[string]struct {
		control, refused string
		want             []string
	}{
		"the session leaves the log":   {"", clone, []string{clone}},
		"a refused clone restores it":  {"all", clone, []string{suspendSlowLog, clone, resumeSlowLog}},
		"no clone while the log is on": {"all", suspendSlowLog, []string{suspendSlowLog}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			var sent []string
			server := func(_ context.Context, sql string) ([]sqlrows.Table, error) {
				mu.Lock()
				defer mu.Unlock()
				if sql == clone || strings.HasPrefix(sql, "SET GLOBAL") {
					sent = append(sent, sql)
				}
				switch sql {
				case serversql.SlowLogVariables:
					return []sqlrows.Table{{Columns: []string{"Variable_name", "Value"}, Rows: [][]*string{
						{new("slow_query_log"), new("ON")}, {new("slow_query_log_use_global_control"), &c.control}}}}, nil
				case c.refused:
					return nil, &mysql.MySQLError{Number: sqlcode.SpecificAccessDenied}
				}
				return []sqlrows.Table{{}}, nil
			}
			job := Clone{Target: "s3", Statements: clone, Ask: server, Progress: func(string, float64, string) {}}
			err := job.Replace(t.Context(), func(context.Context) error { return nil }, server)
			require.True(t, Intact(err), "%s: %v", name, err)
			mu.Lock()
			defer mu.Unlock()
			require.Equal(t, c.want, sent, name)
		})
	}
}
