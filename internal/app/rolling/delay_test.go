package rolling

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestOnlyLagBeyondTheDelayIsAwaited(t *testing.T) {
	for _, ownDelay := range []int64{30, 0} { // without one, its source is delayed
		s := monitor.ServerView{Name: "s3", Source: "s2", Evidence: topology.Answered.String(), ReadOnly: new(true),
			State: []string{topology.LabelReplica, topology.LabelLagging}, LagMS: new(int64(50_000)), DelayMS: 30_000,
			Replication: []monitor.ReplicationView{{IO: "Yes", SQL: "Yes", DelaySeconds: ownDelay}}}
		var v view
		v.Primary = &monitor.Endpoint{Name: "s1"}
		require.Equal(t, "s3 is 50s behind", v.behind(s))
		s.Expected = []string{topology.LabelLagging}
		require.Empty(t, v.behind(s))
	}
}
