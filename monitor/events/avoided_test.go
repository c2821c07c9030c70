package events

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestAvoidingAReplicaIsNoDrainEvent(t *testing.T) {
	var d Deriver
	d.Next(calm(), nil)
	step := func(labelled, avoided bool) []string {
		v := calm()
		if s := &v.Servers[2]; labelled {
			s.State, s.Avoided = append(s.State, topology.LabelDrained), avoided
		}
		return short(d.Next(v, nil))
	}
	require.Empty(t, step(true, true))
	require.Equal(t, []string{"drain_set s3"}, step(true, false))
	require.Equal(t, []string{"drain_cleared s3"}, step(true, true))
	require.Empty(t, step(false, false))
}
