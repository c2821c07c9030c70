package rolling

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
)

func TestPair(t *testing.T) {
	inVirtualTime(t, "the primary goes alone", 2, func(t *testing.T, f *fake) {
		f.mode, f.goesAlone, f.options.SwitchBack = election.MajorityOfRunning, true, true
		f.hook = func(name string) error {
			require.True(t, f.alone(), "commits wait for %s", name)
			return nil
		}
		require.NoError(t, f.roll())
		require.Equal(t, []string{"s2", "s1"}, f.ran)
		require.Equal(t, "s1", f.primary)
		require.False(t, f.alone())
	})
	inVirtualTime(t, "the monitor must not go alone", 2, func(t *testing.T, f *fake) {
		f.mode, f.notAlone = election.MajorityOfRunning, `no_acknowledger is "wait"`
		err := f.roll()
		require.ErrorAs(t, err, new(*RefusedError))
		require.ErrorContains(t, err, f.notAlone)
		require.Empty(t, f.log)
	})
	inVirtualTime(t, "the monitor keeps semi-sync on", 2, func(t *testing.T, f *fake) {
		f.mode = election.MajorityOfRunning
		err := f.roll()
		require.ErrorContains(t, err, "the commits of s1 still wait for s2, so the program was not run for it")
		require.NotContains(t, err.Error(), "stays out of service")
		require.Empty(t, f.ran)
		require.Empty(t, f.outOfService())

		f.goesAlone = true
		require.NoError(t, f.roll())
		require.Equal(t, []string{"s2", "s1"}, f.ran)
	})
}
