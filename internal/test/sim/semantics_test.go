package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestSemantics holds the simulated servers against the claims; package integration
// holds real ones against the same.
func TestSemantics(t *testing.T) {
	t.Parallel()
	for _, s := range Semantics {
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			require.Equal(t, s.Want, s.Run(NewRig(false)))
			require.Equal(t, s.Want, s.Run(NewRig(true)))
		})
	}
}

func TestSessionSemantics(t *testing.T) {
	t.Parallel()
	for _, s := range SessionSemantics {
		require.Equal(t, s.Want, s.Run(NewSessionRig(s.Flavor)), s.Name)
	}
}
