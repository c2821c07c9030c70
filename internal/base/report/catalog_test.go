package report

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryRowIsComplete(t *testing.T) {
	for code, e := range catalog {
		require.NotZero(t, e.Verdict, "%s must state its bearing on the verdict", code)
		require.Equal(t, e.Command == "", e.Purpose == "", code)
		for _, o := range e.Offers {
			require.Contains(t, []string{"failover", "switchover", "rejoin", "rebuild", "flashback"}, o.Operation, code)
			remedy := o.Complete("100%", "s2")
			require.Contains(t, remedy, "lockstepctl "+o.Operation+" s2", code)
			require.NotContains(t, remedy, "%!", code)
			if o.Force {
				require.Contains(t, remedy, "100%", "%s: force must not displace the manual steps", code)
			}
		}
	}
}

// In a cycle, every fault would be left out as the consequence of another.
func TestCausesHaveNoCycle(t *testing.T) {
	var follow func(path []string, code string)
	follow = func(path []string, code string) {
		require.NotNil(t, catalog[code], "%v names %s", path, code)
		require.NotContains(t, path, code)
		for _, cause := range catalog[code].Causes {
			follow(append(slices.Clip(path), code), cause)
		}
	}
	for code := range catalog {
		follow(nil, code)
	}
}
