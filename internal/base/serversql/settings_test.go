package serversql

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

func TestUnreadFiltersAreNotTakenForNone(t *testing.T) {
	t.Parallel()
	const interrupted = 1317
	for _, code := range []uint16{0, sqlcode.TableAccessDenied, interrupted} {
		query := func(sql string) ([]sqlrows.Table, error) {
			switch {
			case sql == "binlog":
				return []sqlrows.Table{{Columns: []string{"File", "Binlog_Do_DB"}, Rows: [][]*string{{new("bin.1"), new("app")}}}}, nil
			case sql != dialect.GlobalFiltersStatement:
				return []sqlrows.Table{{}, {Columns: []string{topology.UTCOffset}, Rows: [][]*string{{new("0")}}}}, nil
			case code != 0:
				return nil, errors.New("refused")
			}
			return []sqlrows.Table{{}}, nil
		}
		s, err := ReadSettings(topology.MySQL, query, func(error) uint16 { return code }, "binlog")
		require.Equal(t, code == interrupted, err != nil)
		require.Equal(t, topology.ApplySettings{Known: true, BinlogFiltered: true, FiltersUnknown: code != 0}, s.Apply())
		require.Equal(t, "binlog_do_db = app", LogFilter(s.Values(), nil))
	}
}
