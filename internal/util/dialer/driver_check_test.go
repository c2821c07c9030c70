package dialer

import (
	"os"
	"sync"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
)

// If the driver renames a variable, the linker leaves this package with one of its own.
func TestRenamedDriverVariablesAreNoticed(t *testing.T) {
	require.NoError(t, CheckDriver())
	require.False(t, sharesLock(new(sync.RWMutex)))
	require.False(t, sharesTable(new(map[string]mysql.DialContextFunc)))
	for network := range dials {
		require.NotContains(t, network, probeNetwork)
	}
}

func TestRemedyNamesTheRequiredDriver(t *testing.T) {
	mod, err := os.ReadFile("../../../go.mod")
	require.NoError(t, err)
	require.Contains(t, string(mod), "github.com/go-sql-driver/mysql "+testedDriver+"\n", "update testedDriver")
}
