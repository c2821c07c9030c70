package topology

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnlike(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		primary, other map[string]string
		mayDiffer      []string
		want           []string
	}{
		"the same":             {primary: map[string]string{"max_connections": "100"}, other: map[string]string{"max_connections": "100"}},
		"more is no harm":      {primary: map[string]string{"max_connections": "100"}, other: map[string]string{"max_connections": "2000"}},
		"less, by number":      {primary: map[string]string{"max_connections": "1000"}, other: map[string]string{"max_connections": "151"}, want: []string{"max_connections is 151, not 1000 (clients are refused earlier)"}},
		"it may":               {primary: map[string]string{"max_connections": "1000"}, other: map[string]string{"max_connections": "151"}, mayDiffer: []string{"max_connections"}},
		"one does not have it": {primary: map[string]string{"have_ssl": "YES"}, other: map[string]string{}},
		"a list": {primary: map[string]string{"sql_mode": "STRICT_TRANS_TABLES,NO_ZERO_DATE"}, other: map[string]string{"sql_mode": "NO_ZERO_DATE,ANSI_QUOTES"},
			want: []string{"sql_mode lacks STRICT_TRANS_TABLES and has ANSI_QUOTES (statements may fail or store different values)"}},
		"an empty list": {primary: map[string]string{"sql_mode": "STRICT_TRANS_TABLES"}, other: map[string]string{"sql_mode": ""},
			want: []string{"sql_mode is empty, not STRICT_TRANS_TABLES (statements may fail or store different values)"}},
		"half is enough":           {primary: map[string]string{"innodb_buffer_pool_size": "1000"}, other: map[string]string{"innodb_buffer_pool_size": "500"}},
		"only the primary is safe": {primary: map[string]string{"sync_binlog": "1"}, other: map[string]string{"sync_binlog": "0"}, want: []string{"sync_binlog is 0, not 1 (a crash can lose what was committed)"}},
		"only the other is safe":   {primary: map[string]string{"sync_binlog": "0"}, other: map[string]string{"sync_binlog": "1"}},
		"files of clients":         {primary: map[string]string{"local_infile": "ON"}, other: map[string]string{"local_infile": "OFF"}, want: []string{"local_infile is OFF, not ON (LOAD DATA LOCAL fails)"}},
		"events":                   {primary: map[string]string{"event_scheduler": "ON"}, other: map[string]string{"event_scheduler": "DISABLED"}, want: []string{"event_scheduler is DISABLED, not ON (scheduled events do not run)"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			require.Equal(t, x.want, Unlike(x.primary, x.other, x.mayDiffer))
		})
	}
}
