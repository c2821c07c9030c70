package repair

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestMinorityFenceIsUndoneButNotAnOperatorsReadOnly(t *testing.T) {
	for name, lockWasLost := range map[string]bool{"fence": true, "operator": false} {
		t.Run(name, func(t *testing.T) {
			in := healthy()
			in.Policy = &operation.Policy{FenceOnLostMajority: true}
			in.ReadOnly.Observe(in.Snapshot)
			in.Servers[0].ReadOnly = topology.Yes
			if lockWasLost {
				in.Rows[0].Session++
			}
			for range 2 { // a later reconnection changes nothing
				in.ReadOnly.Observe(in.Snapshot)
				require.Equal(t, lockWasLost, len(planWritable(in)) == 1)
				in.Rows[0].Session++
			}
		})
	}
}
