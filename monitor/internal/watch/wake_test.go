package watch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestOnlyAWakeUpIsProbedAgain(t *testing.T) {
	up, closed := topology.Server{Name: "s1", Evidence: topology.Answered},
		topology.Server{Name: "s1", Evidence: topology.Closed}
	refused := topology.Server{Name: "s1", Evidence: topology.Refused}
	published := []locks.Row{{}, {Answered: true, PrimaryLock: locks.Lock{State: locks.Other}}}
	require.True(t, woken([]topology.Server{up}, []topology.Server{closed}, published))
	require.False(t, woken([]topology.Server{up}, []topology.Server{closed}, nil), "no other server is the primary")
	require.False(t, woken([]topology.Server{closed}, []topology.Server{closed}, published))
	require.False(t, woken([]topology.Server{up}, []topology.Server{refused}, published))
}
