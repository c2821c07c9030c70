package check

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func TestWritableAdvice(t *testing.T) {
	cfg := monitor.RecommendedConfig("salvage")
	require.Empty(t, writableAdvice(cfg))
	cfg.KeepManualReadOnly = false
	require.Contains(t, writableAdvice(cfg)[0], `enforce_writable = "after_restart"`)
	cfg.Policy.EnforceWritable = false
	require.Empty(t, writableAdvice(cfg))
}
