package processlist

import (
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
)

func TestNoSpace(t *testing.T) {
	t.Parallel()
	for code, want := range map[uint16]bool{3: true, 1021: true, 1114: true, 1227: false} {
		require.Equal(t, want, NoSpace(&mysql.MySQLError{Number: code}), code)
	}
	require.False(t, NoSpace(nil))
}
