package workload

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

func TestFindBackup(t *testing.T) {
	for name, tc := range map[string]struct {
		failures            int
		running             string
		possible, uncertain bool
	}{
		"DDL that has just ended": {2, ",SELECT 1", false, false},
		"DDL":                     {99, ",/* import */ truncate t", true, true},
		"a backup":                {99, ",UPDATE t", true, false},
		"DDL behind a backup":     {99, "Waiting for backup lock,DROP TABLE t", true, false},
	} {
		possible, uncertain := FindBackup(func(sql string) Reply {
			if sql == BackupProbe && tc.failures > 0 {
				tc.failures--
				return Reply{Code: 1205, Err: errors.New("timeout")}
			}
			return Reply{Tables: []sqlrows.Table{csvTable("STATE,head", tc.running)}}
		})
		require.Equal(t, []bool{tc.possible, tc.uncertain}, []bool{possible, uncertain}, name)
	}
}
