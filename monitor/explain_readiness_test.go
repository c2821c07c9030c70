package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestRefusalIsTheFirstObstacleWithoutAServer(t *testing.T) {
	t.Parallel()
	forecast := planning.Forecast{Obstacles: []planning.Obstacle{
		{Server: "s2", Fault: topology.Fault{Code: "purged"}}, {Fault: topology.Fault{Code: evidence.CodeRelayLogLost}},
	}}
	require.Equal(t, evidence.CodeRelayLogLost, refusalCode(&forecast))
}
