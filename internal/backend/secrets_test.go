package backend

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

func TestServerQuotesNoPassword(t *testing.T) {
	t.Parallel()
	db := testdb.New(t, testdb.Options{Operate: true, ExtraArgs: []string{"--log-bin"}})
	s, err := logIn(t.Context(), Server{Address: db.Addr(), User: testdb.MonitorUser, Password: testdb.MonitorPassword})
	require.NoError(t, err)
	defer s.close()
	password := "'" + strings.Repeat(`Zq''x\\7ä`, 20) + "'"
	for _, sql := range []string{"CHANGE MASTER TO MASTER_PASSWORD=" + password, "CHANGE MASTER TO NO_SUCH=1, MASTER_PASSWORD=" + password} {
		_, err := s.Query(t.Context(), sql)
		require.ErrorContains(t, err, redact.Mask)
		require.NotContains(t, err.Error(), "Zq")
		require.NotZero(t, Code(err))
	}
}

func TestReplicationErrorsQuoteNoPassword(t *testing.T) {
	redact.Register("Zq7-configured")
	f, _ := fleetOf(t, fakedb.New(t, fakedb.Options{Replication: []fakedb.Replication{{Host: "127.0.0.1", Port: 1, Columns: map[string]string{
		"Last_IO_Error": "bad Zq7-config", "Last_SQL_Errno": "1396",
		"Last_SQL_Error": "Error 'bad Zq7-config' on query. Default database: ''. " +
			"Query: 'CREATE USER a IDENTIFIED BY 'other' ACCOUNT LOCK'",
	}}}}))
	servers, _ := f.Observe(t.Context())
	require.Equal(t, "bad ********", servers[0].Replication[0].IOError)
	require.Equal(t, "bad ********; statement: CREATE USER a IDENTIFIED BY [...], Error_code: 1396 (full text in the server's error log)",
		servers[0].Replication[0].SQLError)
}
