package repair

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestPrimaryDropsItsChannelToASilentServer(t *testing.T) {
	in := healthy()
	in.Servers[1].Evidence, in.Servers[1].Replication = topology.TimedOut, nil
	in.Servers[0].Replication = []topology.Replication{{Host: "10.0.0.2", Port: 3306, SourceServerID: 2, IO: "Connecting", SQL: "Yes"}}
	require.Contains(t, due(in), "remove_unused_channel s1")
}

func TestServerThatASilentOneMayHaveReplacedStaysReadOnly(t *testing.T) {
	for _, led := range []bool{false, true} {
		in := healthy()
		in.Primary.Led = led
		in.Servers[0].ReadOnly, in.Servers[1].Evidence = topology.Yes, topology.TimedOut
		in.Servers[2].Replication = []topology.Replication{{Host: "10.0.0.2", Port: 3306, SourceServerID: 2, IO: "Connecting", SQL: "Yes"}}
		in.Graph = topology.NewGraph(in.Servers)
		require.Equal(t, led, len(planWritable(in)) > 0, "only a monitor that has led all along knows that s2 was not promoted")
	}
}

func TestOnlyAChannelToAFormerPrimaryIsRemovedDuringAPause(t *testing.T) {
	for name, x := range map[string]struct {
		source          topology.Evidence
		io              string
		errno           uint64
		former, removed bool
	}{
		"down":                   {topology.Refused, "Connecting", 0, true, true},
		"back before the retry":  {topology.Answered, "Connecting", 2003, true, true},
		"an operator fetches":    {topology.Answered, "Yes", 0, true, false},
		"about to start a fetch": {topology.Answered, "No", 0, true, false},
		"never the primary":      {topology.Refused, "Connecting", 2003, false, false},
	} {
		in := healthy()
		in.State.Paused, in.Servers[1].Evidence, in.Servers[1].Replication = true, x.source, nil
		in.State.Replaced = map[string]bool{"s2": x.former}
		in.Servers[0].Replication = []topology.Replication{{Host: "10.0.0.2", Port: 3306, IO: x.io, SQL: "Yes", IOErrno: x.errno}}
		require.Equal(t, x.removed, slices.Contains(due(in), "remove_unused_channel s1"), name)
	}
}
