package planning

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// A statement that only a wait has sent is rolled back like a step of its own.
func TestWhatAWaitHasSentIsRolledBack(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1), replica(2, 1))
	stop := stopIO(*f.server("s2"), "")
	stop.undo = []string{"START SLAVE '' IO_THREAD"}
	never := func(Cluster, time.Duration) (bool, string) { return false, "not yet" }
	waiting := newStep("wait", "s2", time.Minute, "", wait{
		what: "nothing", until: never, nudges: []nudge{{Step: newStep("stop", "s2", time.Minute, "", stop), statement: stop}},
	})
	run := Start("op-1", Plan{Kind: operation.Failover, From: "s1", To: "s2", Steps: []Step{waiting}}, policy(),
		Request{Kind: operation.Failover}, f)
	f.drive(run, func() bool { return f.server("s2").Replication[0].IO == "No" })
	require.True(t, run.Cancel())
	f.drive(run, nil)
	require.Contains(t, run.Record.Detail, "undone: stop on s2")
	require.NotEqual(t, "No", f.server("s2").Replication[0].IO)
}
