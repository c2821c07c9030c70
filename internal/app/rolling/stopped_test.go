package rolling

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReplicaThatIsStoppedDuringTheRunStaysStopped(t *testing.T) {
	for name, server := range map[string]string{"before its turn": "s3", "after its restart": "s2"} {
		inVirtualTime(t, name, 3, func(t *testing.T, f *fake) {
			n := f.node(server)
			f.hook = func(string) error { n.stopped, n.sourceID = true, 1; return nil }
			require.ErrorContains(t, f.roll(), server)
			require.True(t, n.stopped)
			require.Equal(t, []string{"s2"}, f.ran)
		})
	}
}
