package presence

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Monitors of release 0.9.0 hold and read these names.
func TestReleasedLocksOfPaths(t *testing.T) {
	d := NewDirectory("marker", 7, time.Second, &Memory{})
	require.ElementsMatch(t, []string{
		"GET_LOCK('marker_c7_x',0)", "GET_LOCK('marker_c7_x0',0)", "GET_LOCK('marker_c7_x5',0)",
		"GET_LOCK('marker_c7_x10',0)", "GET_LOCK('marker_c7_x15',0)",
	}, d.writeReach(Reach([]Path{SameHost, MonitorFails, ReplicaFails, BadCertificate})))
}
