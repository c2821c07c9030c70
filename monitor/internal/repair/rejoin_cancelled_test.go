package repair

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestRejoinThatGaveWayIsNoFault(t *testing.T) {
	in, c := refusedLogin()
	r := Rejoins{"s2": {since: 1}}
	r.Ended(&operation.Record{Kind: operation.Rejoin, To: "s2", Outcome: operation.Cancelled}, in.Now+time.Second)
	require.Empty(t, r.Faults([]string{"s2"}))
	require.False(t, r.Due(in, &c, 1, in.Now), "healing starts only while no rejoin runs")
	require.True(t, r.Due(in, &c, 1, in.Now+time.Second))
}
