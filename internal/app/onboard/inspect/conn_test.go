package inspect

import (
	"io"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
)

func TestOnlyConnectionErrorsBlameTheAddress(t *testing.T) {
	require.Contains(t, Remedy(io.EOF), "check the address")
	require.Contains(t, Remedy(&mysql.MySQLError{Number: 3159}), "TLS settings")
	require.Contains(t, Remedy(mysql.ErrUnknownPlugin), "PAM or LDAP")
	require.Contains(t, Remedy(&mysql.MySQLError{Number: 1449}), "mysql.user")
	require.NotContains(t, Remedy(&mysql.MySQLError{Number: 1040}), "address")
}
