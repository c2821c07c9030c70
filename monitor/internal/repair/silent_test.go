package repair

import (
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
