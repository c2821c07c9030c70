package planning

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestLateFindingOfReusedGTIDsEndsASwitchover(t *testing.T) {
	t.Parallel()
	c, found := cluster(server(1), replica(2, 1)), topology.Unknown
	var unread error
	c.ReusedGTIDs = func(string) (topology.Tri, error) { return found, unread }
	plan, err := PlanSwitchover(c, policy(), Request{Kind: operation.Switchover, To: "s2"})
	require.NoError(t, err)
	x := &execution{step: plan.Steps[0]}
	require.Equal(t, waiting, x.step.action.poll(x).status)
	unread = io.ErrUnexpectedEOF
	require.Equal(t, failed, x.step.action.poll(x).status)
	unread = evidence.ErrLogsForbidden
	require.Equal(t, done("not compared: "+unread.Error()), x.step.action.poll(x))
	found, unread = topology.Yes, nil
	require.Equal(t, failed, x.step.action.poll(x).status)
}
