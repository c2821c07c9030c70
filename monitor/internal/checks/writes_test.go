package checks

import (
	"fmt"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/backend"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

// Hung storage says nothing about a server that has restarted since.
func TestWriteProbeOfTheProcessBefore(t *testing.T) {
	for started, want := range map[time.Duration]int{100 * time.Second: 0, 101 * time.Second: 0, 110 * time.Second: -1} {
		w := Writes{server: "s1", failures: writeFailures, started: 100 * time.Second}
		servers := []topology.Server{{Settings: topology.Settings{Name: "s1"}, Evidence: topology.Answered, StartedAt: started}}
		for range 2 {
			i, _ := w.Stalled(servers)
			require.Equal(t, want, i, "%v", started)
		}
	}
}

// A refused login is a fault of the monitor's account, not of the table.
func TestWriteProbeThatIsNotLetIn(t *testing.T) {
	e, w := snapshottest.Env(), Writes{}
	faults := func(err error) []snapshot.Fault {
		var r Report
		w.record(e, &topology.Server{}, probeResult{err: err})
		w.report(e, &r)
		return r.Faults
	}
	expired := &mysql.MySQLError{Number: 1862, Message: "Your password has expired"}
	require.Len(t, faults(expired), 1)
	require.Empty(t, faults(fmt.Errorf("connect: %w: %w", backend.ErrShut, expired)))
}
