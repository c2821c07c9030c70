package workload

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

func TestServersOwnTransactionIsNotPrepared(t *testing.T) {
	const (
		own      = "---TRANSACTION 7, ACTIVE 0 sec\n2 lock struct(s), heap size 1128, 1 row lock(s), undo log entries 1\n"
		prepared = "---TRANSACTION 8, ACTIVE (PREPARED) 3 sec recovered trx\n1 lock struct(s), heap size 1128, 0 row lock(s)\n"
	)
	answer := func(column, value string) []sqlrows.Table {
		return []sqlrows.Table{{Columns: []string{column}, Rows: [][]*string{{&value}}}}
	}
	for name, c := range map[string]struct {
		status []sqlrows.Table
		want   uint64
	}{
		"only its own":     {answer("Status", own), 0},
		"a prepared one":   {answer("Status", own+prepared), 1},
		"a running commit": {answer("Status", prepared+"MySQL thread id 9, OS thread handle 1\n"), 0},
		"a cut status":     {answer("Status", own+strings.Repeat(" ", 1<<20)), 2},
		"no answer":        {nil, 2},
	} {
		n, err := Prepared(Reply{Tables: answer("prepared", "2")}, func(string) []sqlrows.Table { return c.status })
		require.NoError(t, err, name)
		require.Equal(t, c.want, n, name)
	}
}

func TestPreparedIsUnknownWithoutAnyList(t *testing.T) {
	for _, code := range []uint16{0, sqlcode.CannotConvertString} {
		reply := Reply{Err: errors.New("no list"), Code: code}
		_, err := Prepared(reply, func(string) []sqlrows.Table { return nil })
		require.ErrorIs(t, err, reply.Err)
	}
}
