package planning

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestWhichSuccessorIsRelaxed(t *testing.T) {
	t.Parallel()
	durable := func(s *topology.Server) {
		s.Durability = topology.Durability{SyncBinlog: topology.Yes, FlushLog: topology.FlushAtCommit}
	}
	relaxed := func(s *topology.Server) { s.Durability.SyncBinlog, s.Durability.Relaxed = topology.No, true }
	for name, x := range map[string]struct {
		s2      change
		proceed bool
		want    string
	}{
		"backlog":        {want: "relax s2, restore s2"},
		"short backlog":  {s2: applied("0-1-301")},
		"flush level 1":  {s2: func(s *topology.Server) { s.Durability.FlushLog = topology.FlushAtPrepare }},
		"does not sync":  {s2: func(s *topology.Server) { s.Durability.SyncBinlog = topology.No }},
		"unknown":        {s2: func(s *topology.Server) { s.Durability = topology.Durability{} }},
		"still relaxed":  {s2: relaxed, want: "restore s2"},
		"no catch-up":    {proceed: true},
		"proceeds later": {s2: relaxed, proceed: true, want: "restore s2"},
		"through a donor": {s2: func(s *topology.Server) { s.Promotion = topology.MustNot },
			want: "relax s3, relax s2, restore s2, restore s3"},
	} {
		s2, s3 := replica(2, 1, lost, durable, received("0-1-500")), replica(3, 1, lost, durable, received("0-1-400"))
		if x.s2 != nil {
			x.s2(&s2)
		}
		p := policy()
		if x.proceed {
			p.RelayLog = operation.RelayLogProceed
		}
		plan, err := PlanFailover(cluster(server(1, down), s2, s3), p, Request{Kind: operation.Failover})
		require.NoError(t, err, name)
		var got []string
		for _, st := range plan.Steps {
			if verb, found := strings.CutSuffix(st.Name, " sync_binlog"); found {
				got = append(got, verb+" "+st.Server)
			}
		}
		require.Equal(t, x.want, strings.Join(got, ", "), name)
	}
}
