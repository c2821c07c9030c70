package publish

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestZooKeeperNamesReachTheDialerUnresolved(t *testing.T) {
	var h zkHosts
	require.NoError(t, h.Init([]string{"a:1", "b:1"}))
	next := func() string { return fmt.Sprint(h.Next()) }
	require.Equal(t, []string{"a:1false", "b:1false", "a:1true", "b:1false"}, []string{next(), next(), next(), next()})
	h.Connected()
	require.Equal(t, []string{"a:1false", "b:1true"}, []string{next(), next()})
}
