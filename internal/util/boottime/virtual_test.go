package boottime

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestVirtualTimeNeedsPermissionAndABubble(t *testing.T) {
	t.Cleanup(func() { virtualAllowed.Store(false) })
	synctest.Test(t, func(t *testing.T) {
		_, virtual := Virtual()
		require.False(t, virtual)

		AllowVirtual()
		began := Now()
		require.Positive(t, began)
		time.Sleep(time.Hour)
		require.Equal(t, time.Hour, Now()-began)
	})
	_, virtual := Virtual()
	require.False(t, virtual)
}
