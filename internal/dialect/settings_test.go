package dialect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestParseSettings(t *testing.T) {
	t.Parallel()
	text := func(s string) *string { return &s }
	got := ParseSettings([]sqlrows.Table{
		{Columns: []string{"Variable_name", "Value"}, Rows: [][]*string{{text("time_zone"), text("SYSTEM")}, {text("tx_isolation"), text("READ-COMMITTED")}}},
		{Columns: []string{"time_zone"}, Rows: [][]*string{{text("-210")}}},
	})
	require.Equal(t, "-03:30", got["time_zone"])
	require.Equal(t, "READ-COMMITTED", got["transaction_isolation"])
	require.Nil(t, ParseSettings(nil))
}

func TestHowMySQLStarts(t *testing.T) {
	t.Parallel()
	columns := []string{"read_only", "read_only_source", "persisted", "persisted_super"}
	for row, writable := range map[[4]string]bool{
		{"0", "COMPILED", "", ""}:     true,
		{"0", "EXPLICIT", "", ""}:     true,
		{"1", "DYNAMIC", "OFF", "ON"}: true,
		{"0", "COMPILED", "", "ON"}:   false,
		{"1", "EXPLICIT", "", "OFF"}:  false,
		{"0", "DYNAMIC", "", ""}:      false, // promoted since it started
		{"0", "PERSISTED", "", ""}:    false, // reset since it started
	} {
		startup := sqlrows.Table{Columns: columns, Rows: [][]*string{{&row[0], &row[1], &row[2], &row[3]}}}
		values := ParseSettings([]sqlrows.Table{{}, {Rows: [][]*string{{}}}, startup})
		require.Equal(t, writable, topology.OpenFromStart(values), "%v", row)
	}
}
