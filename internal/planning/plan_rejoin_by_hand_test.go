package planning

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestOnlyACommandRejoinsWhatAnOperatorHasStopped(t *testing.T) {
	t.Parallel()
	byHand := func(s *topology.Server) { s.StoppedByHand = true }
	until := func(s *topology.Server) { s.Replication[0].Until = true }
	for text, s := range map[string]topology.Server{
		"removed the replication source of s2": replica(2, 1, alone, byHand),
		"stopped the replication of s2":        replica(2, 1, threads("No", "Yes"), byHand),
		"with UNTIL":                           replica(2, 1, threads("No", "Yes"), until),
	} {
		servers := list(server(1), s)
		servers[0].SentAt = s.DoneAt + time.Second
		c, policy := Cluster{Servers: servers, Graph: topology.NewGraph(servers)}, operation.Policy{ReplicationUser: "repl"}
		_, err := PlanRejoin(c, policy, Request{Kind: operation.Rejoin, To: "s2", Automatic: true}, History{Known: true})
		require.ErrorContains(t, err, text)
		_, err = PlanRejoin(c, policy, Request{Kind: operation.Rejoin, To: "s2"}, History{Known: true})
		require.NoError(t, err, text)
	}
}

func TestRejoinKeepsTheBacklogOfAReceiverThatGaveUp(t *testing.T) {
	t.Parallel()
	for _, automatic := range []bool{true, false} {
		s := replica(2, 1, threads("No", "Yes"), logged("0-1-50"), applied("0-1-50"))
		s.Replication[0].IOErrno, s.Replication[0].Received = 2003, server(1).BinlogPos
		servers := list(server(1), s)
		servers[0].SentAt = s.DoneAt + time.Second
		c := Cluster{Servers: servers, Graph: topology.NewGraph(servers)}
		request := Request{Kind: operation.Rejoin, To: "s2", Automatic: automatic}
		plan, err := PlanRejoin(c, operation.Policy{ReplicationUser: "repl"}, request, History{Known: true})
		require.NoError(t, err)
		require.Contains(t, plan.String(), "START SLAVE '' IO_THREAD")
		require.NotRegexp(t, "STOP SLAVE|CHANGE MASTER", plan.String())
	}
}
