package rebuild

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestHostAccountsAreNamedBeforeTheDeletion(t *testing.T) {
	running := &builtinCopy{p: operation.Progress{Asks: true, Warning: "unchecked"}}
	c, warning := &physicalCopy{Copy: running}, "healthcheck"
	require.False(t, c.Progress().Asks)
	c.warning.Store(&warning)
	require.Equal(t, operation.Progress{Asks: true, Warning: warning}, c.Progress())
	running.p.Asks = false
	require.Equal(t, "unchecked", c.Progress().Warning)
}
