package task

import (
	"fmt"
	"runtime"
	"runtime/debug"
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

// descend uses a kilobyte of stack for each level.
func descend(levels int) byte {
	var frame [1 << 10]byte
	if levels > 0 {
		frame[levels] = descend(levels - 1)
	}
	return frame[len(frame)-1-levels]
}

func TestSleeperKeepsNoDeepStack(t *testing.T) {
	const sleepers, kilobytes = 100, 200
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // the collector shrinks stacks
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range sleepers {
		returned := make(chan bool)
		go func() {
			called := false
			OnOwnStack(t.Context(), func() { called = descend(kilobytes) == 0 })
			returned <- called
			<-t.Context().Done()
		}()
		require.True(t, <-returned)
	}
	runtime.ReadMemStats(&after)
	require.Less(t, after.StackInuse, before.StackInuse+sleepers*kilobytes<<10/4)
}

func TestCallerEndsAsItsFunctionDoes(t *testing.T) {
	end := func(f func()) (continued bool, panicked string) {
		Go(t.Context(), func() {
			defer func() { panicked = fmt.Sprint(recover()) }()
			OnOwnStack(t.Context(), f)
			continued = true
		}).Wait()
		return continued, panicked
	}
	continued, panicked := end(func() { descend(1 << 10) })
	require.False(t, continued)
	require.Regexp(t, `(?s)index out of range.*task\.descend`, panicked)

	continued, panicked = end(runtime.Goexit)
	require.False(t, continued)
	require.Equal(t, "<nil>", panicked)
}
