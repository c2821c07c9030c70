package forward

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWaitForTheLobbyTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l lobby
		began := time.Now()
		_, err := l.enter(t.Context(), 1, 0, time.Second)
		require.NoError(t, err)
		_, err = l.enter(t.Context(), 1, 0, time.Second)
		require.ErrorIs(t, err, errLobbyFull)
		require.Equal(t, time.Second, time.Since(began))
		require.False(t, l.crowded())
	})
}
