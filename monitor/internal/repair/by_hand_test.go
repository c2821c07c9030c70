package repair

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestMinorityFenceIsUndoneButNotAnOperatorsReadOnly(t *testing.T) {
	for name, lockWasLost := range map[string]bool{"fence": true, "operator": false} {
		t.Run(name, func(t *testing.T) {
			in := healthy()
			in.Policy = &operation.Policy{FenceOnLostMajority: true, ReplicationUser: "repl"}
			st := store.New(&env.Env{Settings: env.Settings{Policy: *in.Policy}})
			in.State, st.State().Primary = st.State(), "s1"
			observe := func() {
				st.ByHand.Observe(evidence.Look{Server: &in.Servers[0], Session: in.Rows[0].Session, Primary: true, Serving: in.Serving()})
			}
			observe()
			in.Servers[0].ReadOnly = topology.Yes
			if lockWasLost {
				in.Rows[0].Session++
			}
			for range 2 { // a later reconnection changes nothing
				observe()
				require.Equal(t, lockWasLost, len(planWritable(in)) == 1)
				in.Rows[0].Session++
			}
		})
	}
}
