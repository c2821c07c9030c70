// Package seeds is the part of the simulation that 'make test' runs. The tests of package sim take minutes.
package seeds

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/sim"
)

func TestFewSeeds(t *testing.T) {
	for seed := uint64(1); seed <= 5; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r := sim.Run(sim.Expand(seed), false)
			require.Nil(t, r.Violation, "replay the run with 'make sim SEED=%d'", seed)
			require.NotZero(t, r.Checks)
		})
	}
}
