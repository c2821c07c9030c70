package wire

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// Without TLS, the password is masked with the server's nonce of 20 bytes, which repeats for a longer password.
func TestLongPasswordAfterAuthSwitch(t *testing.T) {
	t.Parallel()
	db := testdb.New(t, testdb.Options{Version: testdb.MySQL}) // it greets with caching_sha2_password
	for _, length := range []int{19, 20, 64} {
		var l Login
		l.Address, l.User, l.Password = db.Addr(), fmt.Sprint("user", length), strings.Repeat("p", length)
		db.MustExec(t, fmt.Sprintf("CREATE USER %s IDENTIFIED WITH sha256_password BY '%s'", l.User, l.Password))
		c, err := l.Open(t.Context())
		require.NoError(t, err, "a password of %d bytes", length)
		c.Close()
	}
}
