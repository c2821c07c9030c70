package routing

import (
	"testing"
	"testing/synctest"
)

// inVirtualTime runs a test in which Now follows the clock of synctest. The test must not be
// parallel, because the offset of Now is global.
func inVirtualTime(t *testing.T, test func(*testing.T)) {
	t.Helper()
	defer synced.Store(nil)
	synctest.Test(t, func(t *testing.T) {
		synced.Store(nil)
		Now()
		test(t)
	})
}
