package backend

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestUnansweredNewConnectionIsAFault(t *testing.T) {
	t.Parallel()
	const began, timeout = time.Hour, 2 * time.Second
	for name, tc := range map[string]struct {
		took, answered time.Duration
		faults         int
	}{
		"only new connections hang": {timeout, time.Second, 1},
		"the server stands still":   {timeout, -time.Second, 0},
		"refused at once":           {time.Millisecond, time.Millisecond, 0},
		"the monitor stood still":   {time.Minute, time.Minute, 0},
	} {
		now := began + tc.took
		p := &prober{f: &Fleet{cfg: Config{Timing: locks.Timing{Timeout: timeout}, Now: func() time.Duration { return now }}}}
		p.server = topology.Server{Evidence: topology.Answered, SeenAt: began + tc.answered}
		p.noteUnanswered(began)
		require.Len(t, p.unansweredFaults(), tc.faults, name)
		now += unansweredFor + 1
		require.Empty(t, p.unansweredFaults(), name)
	}
}
