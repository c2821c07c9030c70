package queries

import (
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

func TestBackslashedAgreesWithAClientLibrary(t *testing.T) {
	for b := range 256 {
		text := string([]byte{byte(b)})
		require.Equal(t, "'"+mysql.Escape(text)+"'", sqlquote.Backslashed(text))
	}
}
