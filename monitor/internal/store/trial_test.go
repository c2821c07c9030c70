package store

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/planning"
)

func TestWhichTrialsFail(t *testing.T) {
	const limit = 5 * time.Second
	before, late := trial{failures: 1}, make(chan struct{})
	require.Equal(t, before, before.answered(planning.Answer{Known: true, Err: planning.ErrNotSent}))

	slow := before.answered(planning.Answer{Err: context.DeadlineExceeded, Succeeded: late})
	require.Equal(t, slow, slow.settled(limit, limit), "it has only outlasted the patience of a tick")
	require.Equal(t, 2, slow.settled(limit+1, limit).failures)
	close(late)
	require.Zero(t, slow.settled(limit+1, limit), "it has succeeded meanwhile")
}
