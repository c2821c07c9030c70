package backend

import (
	"fmt"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

// TestBlockedHost: nothing is wrong with the account where a server refuses the monitor's host.
func TestBlockedHost(t *testing.T) {
	err := fmt.Errorf("connect: %w", &mysql.MySQLError{Number: 1129, Message: "Host '10.0.0.5' is blocked because of many connection errors; unblock with 'mariadb-admin flush-hosts'"})
	faults := faultsOf(Server{User: "lockstep"},
		topology.Server{Evidence: classify(err, false), Detail: err.Error()}, err)
	require.Len(t, faults, 1)
	require.Equal(t, "access_denied", faults[0].Code)
	require.Contains(t, faults[0].Remedy, "FLUSH LOCAL HOSTS")
	require.NotContains(t, faults[0].Remedy, "password")
}

// TestAccountThatIsLetInNoMore: the password is right where it has expired, or the account is locked.
func TestAccountThatIsLetInNoMore(t *testing.T) {
	for code, want := range map[uint16]string{1820: "PASSWORD EXPIRE NEVER", 1862: "PASSWORD EXPIRE NEVER", 4151: "ACCOUNT UNLOCK", 3118: "ACCOUNT UNLOCK", 1045: "check user"} {
		remedy := deniedRemedy("lockstep", topology.MariaDB, fmt.Errorf("connect: %w", &mysql.MySQLError{Number: code}))
		require.Contains(t, remedy, want)
		require.Equal(t, code == 1045, strings.Contains(remedy, "in the configuration"))
	}
}

// TestDeniedLogin: the server does not say which of many causes it is, so the remedy names the likeliest and the runbook.
func TestDeniedLogin(t *testing.T) {
	for _, code := range []uint16{1045, 1130, 1698} {
		remedy := deniedRemedy("lockstep", topology.FlavorUnknown, &mysql.MySQLError{Number: code})
		require.Regexp(t, `^on a new cluster, let lockstepctl prepare finish; .*"lockstep".*README.md#access-denied`, remedy)
		require.Less(t, len(strings.Fields(remedy)), 25)
	}
	blocked := &mysql.MySQLError{Number: 1129}
	require.NotContains(t, deniedRemedy("lockstep", topology.MySQL, blocked), "FLUSH")
	require.NotContains(t, deniedRemedy("lockstep", topology.MariaDB, blocked), "performance_schema")
}
