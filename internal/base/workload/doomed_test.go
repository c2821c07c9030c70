package workload

import (
	"cmp"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

func csvTable(columns string, rows ...string) sqlrows.Table {
	t := sqlrows.Table{Columns: strings.Split(columns, ",")}
	for _, row := range rows {
		var cells []*string
		for cell := range strings.SplitSeq(row, ",") {
			cells = append(cells, &cell)
		}
		t.Rows = append(t.Rows, cells)
	}
	return t
}

// Connections 1 to 3 may be killed, and 3 waits for a row lock if it runs a statement.
func TestDoomed(t *testing.T) {
	const batch, read = "1,Updating,9000,UPDATE t", "2,Sending data,5000,SELECT f()"
	const behindTable, behindRow = "2,Waiting for table metadata lock,5000,INSERT t", "3,Updating,2000,UPDATE t"
	for name, tc := range map[string]struct {
		running []string
		flavor  topology.Flavor
		format  string
		granted string
		unknown bool
		engines Reply
		want    []uint64
		refusal string
	}{
		"a long write only":      {running: []string{batch, read}, want: []uint64{1}},
		"a short write":          {running: []string{"1,Updating,500,UPDATE t"}},
		"MySQL's next second":    {running: []string{"1,updating,1000,UPDATE t"}, flavor: topology.MySQL},
		"writes behind it":       {running: []string{batch, behindTable, behindRow}, want: []uint64{1}},
		"behind a rollback":      {running: []string{"9,Rollback,9000,UPDATE t", behindRow}, unknown: true},
		"behind an idle session": {running: []string{behindTable, behindRow}, want: []uint64{3, 2}},
		"an unknown obstacle":    {running: []string{read, "3,Updating,1,UPDATE t"}, unknown: true, want: []uint64{2, 1}},
		"commits": {running: []string{"1,Commit,9000,UPDATE t", "2,starting,9000,COMMIT", "3,Waiting for semi-sync ACK,5,UPDATE t"},
			unknown: true},
		"a stalled commit":  {running: []string{batch, "9,Waiting for semi-sync ACK,1000,COMMIT"}, refusal: "semi-sync"},
		"MyISAM":            {running: []string{batch}, engines: Reply{Tables: []sqlrows.Table{csvTable("name", "db.t")}}, refusal: "db.t"},
		"hidden tables":     {running: []string{batch}, granted: "SHOW VIEW", refusal: "SELECT ON *.*"},
		"logged statements": {running: []string{batch}, format: "MIXED", refusal: "binlog_format"},
		"unknown engines":   {running: []string{batch}, engines: Reply{Err: errors.New("timeout")}, refusal: "timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			server := &topology.Server{Flavor: tc.flavor, BinlogFormat: cmp.Or(tc.format, "ROW")}
			found, err := Doomed{Age: Long, Unknown: tc.unknown}.Find(server, func(sql string) Reply {
				switch {
				case sql == "SHOW GRANTS":
					return Reply{Tables: []sqlrows.Table{csvTable("Grants", "GRANT "+cmp.Or(tc.granted, "SELECT")+" ON *.* TO `m`@`%`")}}
				case sql == tablesInUse:
					return Reply{Tables: []sqlrows.Table{csvTable("Database,Table", "db,t")}}
				case sql == rowLockWaiters:
					return Reply{Tables: []sqlrows.Table{csvTable("ID", "3")}}
				case strings.Contains(sql, "ENGINE"):
					return tc.engines
				}
				return Reply{Tables: []sqlrows.Table{csvTable("ID,STATE,ms,head", tc.running...), csvTable("ID", "1", "2", "3")}}
			})
			var ids []uint64
			for _, c := range found {
				ids = append(ids, c.ID)
			}
			require.Equal(t, tc.want, ids)
			if err != nil || tc.refusal != "" {
				require.NotEmpty(t, tc.refusal, err)
				require.ErrorContains(t, err, tc.refusal)
			}
		})
	}
}
