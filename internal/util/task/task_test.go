package task

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEachRunsConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, got := time.Now(), make([]int, 3)
		Each(t.Context(), len(got), func(i int) {
			time.Sleep(time.Minute)
			got[i] = i + 1
		})
		require.Equal(t, []int{1, 2, 3}, got)
		require.Equal(t, time.Minute, time.Since(began))
	})
}

func TestTaskOutlivesAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := Go(t.Context(), func() { time.Sleep(time.Minute) })
		require.False(t, slow.WaitFor(40*time.Second))
		require.True(t, slow.WaitFor(40*time.Second))
	})
}
