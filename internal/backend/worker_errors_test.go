package backend

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestWorkersAreAskedOnlyWhileAnErrorIsUnexplained(t *testing.T) {
	t.Parallel()
	const coordinator = "Coordinator stopped because there were error(s) in the worker(s). Transaction "
	var w workerErrors
	var asked []coordinatorError
	probe := func(now time.Duration, message string, wantDue bool) string {
		t.Helper()
		channels := []topology.Replication{{Name: "a", SQLErrno: 1062, SQLError: message}}
		standing, due := w.replace(channels, now)
		require.Equal(t, wantDue, due)
		if due {
			asked = standing
		}
		return channels[0].SQLError
	}
	probe(0, "", false)
	probe(0, "Duplicate entry '7'", false)
	probe(0, coordinator+"1", true)
	probe(workerRetry, coordinator+"2", false) // the query is still running
	w.record(asked, nil)
	require.Equal(t, coordinator+"1", probe(workerRetry-1, coordinator+"1", false))

	probe(workerRetry, coordinator+"1", true)
	w.record(asked, []sqlrows.Table{{Columns: []string{"CHANNEL_NAME", "LAST_ERROR_NUMBER", "LAST_ERROR_MESSAGE"}, Rows: [][]*string{
		{new("b"), new("1062"), new("another channel")},
		{new("a"), new("3030"), new("another error")},
		{new("a"), new("1062"), new("Duplicate entry 'secret' for key 'k'")},
		{new("a"), new("1062"), new("a later worker")},
	}}})
	require.Equal(t, "Duplicate entry [...] for key 'k', Error_code: 1062 (full text in the server's error log)",
		probe(time.Hour, coordinator+"1", false))

	probe(time.Hour, "", false)
	require.Equal(t, coordinator+"1", probe(time.Hour, coordinator+"1", true), "the transaction has failed again")
}
