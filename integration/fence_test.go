package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// fencing lets a monitor run a program when the primary hangs.
func fencing(t *testing.T, text string) func(*monitor.Config) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "fence")
	require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o700)) //nolint:gosec // a program
	return policy(func(p *operation.Policy) { p.FenceCommand = []string{path} })
}

// TestFenceCommand has a program kill a primary that hangs: it is replaced because the
// program says that it is off, and nothing is lost.
func TestFenceCommand(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := patient(t, configOf(c, noRevocation, slower, fencing(t, fmt.Sprintf("kill -9 %d", c.Servers[0].Pid()))))
	w := writing(t, c, m)
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	require.NoError(t, c.Servers[0].Freeze())
	next := until(t, m, 20*time.Second, "another primary", otherThan("s1")).Primary.Name
	rec := lastOf(t, m, operation.Failover)
	require.Contains(t, rec.Reason, "s1 is down, as confirmed by the fence command")
	require.False(suite.Safety(t), c.Servers[0].Running())
	require.NoError(t, w.WaitAcked(t.Context(), 20))
	w.Stop()
	inSyncExcept(t, c, next, 0)
	nothingLost(t, w, c.Servers[1], c.Servers[2])
}

// TestFenceCommandFails has the program fail: the primary is replaced as if there were
// none, when its locks are gone.
func TestFenceCommandFails(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	ran := filepath.Join(t.TempDir(), "ran")
	m := patient(t, configOf(c, noRevocation, slower, fencing(t, "echo $LOCKSTEP_SERVER $LOCKSTEP_EVIDENCE >>"+ran+"; echo no power switch >&2; exit 1")))
	w := writing(t, c, m)
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	require.NoError(t, c.Servers[0].Freeze())
	next := until(t, m, 20*time.Second, "another primary", otherThan("s1")).Primary.Name
	require.NotContains(t, lastOf(t, m, operation.Failover).Reason, "fence command")
	require.NoError(t, w.WaitAcked(t.Context(), 20))
	require.NoError(t, c.Servers[0].Thaw())
	w.Stop()
	inSyncExcept(t, c, next, 0)
	nothingLost(t, w, c.Servers[1], c.Servers[2])
	if told, err := os.ReadFile(ran); err == nil { // the locks can be gone before
		require.Equal(t, "s1 timed out\n", string(told))
	}
}
