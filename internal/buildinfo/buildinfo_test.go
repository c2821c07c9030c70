package buildinfo

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVersion(t *testing.T) {
	module := func(version string) *debug.BuildInfo { return &debug.BuildInfo{Main: debug.Module{Version: version}} }
	require.Equal(t, "v1.2.3", choose(Unknown, module("v1.2.3")))
	require.Equal(t, "1.0-1", choose("1.0-1", module("v1.2.3")))
	require.Equal(t, Unknown, choose(Unknown, module("(devel)")))
	require.Equal(t, Unknown, choose(Unknown, nil))
}
