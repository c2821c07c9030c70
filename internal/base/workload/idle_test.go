package workload

import (
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestEndIdleIsNotRepeatedWithSubstitutes(t *testing.T) {
	request := EndIdle(&topology.Server{Flavor: topology.MySQL}, []uint64{11}, Shown{})
	var sent []string
	_, err := processlist.Query(request, func(sql string) ([]sqlrows.Table, error) {
		sent = append(sent, sql)
		return nil, &mysql.MySQLError{Number: sqlcode.CannotConvertString}
	})
	require.True(t, processlist.Unconvertible(err))
	require.Equal(t, []string{request}, sent)
}
