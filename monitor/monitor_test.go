package monitor

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
)

func TestCommandAfterAFailedStart(t *testing.T) {
	t.Parallel()
	m, err := New(Config{Servers: []ServerConfig{{Name: "s1", Address: "127.0.0.1:3306"}}})
	require.NoError(t, err)
	m.watcher.Connect = func() (*executor.Fleet, error) { return nil, errors.New("too many open files") }
	require.ErrorContains(t, m.Run(t.Context()), "too many open files")
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // a command that waits returns this error instead
	_, err = m.Command(ctx, Command{Action: ActPause})
	require.ErrorIs(t, err, ErrStopped)
}
