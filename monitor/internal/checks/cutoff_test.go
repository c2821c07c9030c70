package checks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestWhenAMySQLPrimaryIsCutOff(t *testing.T) {
	t.Parallel()
	const own, other = "3e11fa47-71ca-11e1-9e33-c80aa9429562", "4e11fa47-71ca-11e1-9e33-c80aa9429562"
	set := func(text string) gtid.Set {
		s, err := gtid.ParseSet(text)
		require.NoError(t, err)
		return s
	}
	type replica struct {
		io, received string
		async        bool
		// reads is how many bytes arrive between two probes.
		reads uint64
	}
	away, complete, stopped := replica{io: "Connecting", received: ":1-7"}, replica{io: "Yes", received: ":1-9"}, replica{io: "No", received: ":1-7"}
	for name, test := range map[string]struct {
		committing string
		needed     int
		replicas   [2]replica
		want       bool
	}{
		"cut off":                  {own + ":8-9", 1, [2]replica{away, away}, true},
		"cut off, unnoticed":       {own + ":8-9", 1, [2]replica{stopped, {io: "Yes", received: ":1-8"}}, true},
		"received, then cut off":   {own + ":8-9", 1, [2]replica{stopped, {io: "Connecting", received: ":1-9"}}, true},
		"acknowledgement was lost": {own + ":8-9", 1, [2]replica{away, complete}, false},
		"one of two acknowledges":  {own + ":8-9", 2, [2]replica{away, complete}, true},
		"asynchronous replica":     {own + ":8-9", 1, [2]replica{away, {io: "Yes", received: ":1-9", async: true}}, true},
		"large commit or backlog":  {own + ":8-9", 1, [2]replica{away, {io: "Yes", received: ":1-7", reads: 8192}}, false},
		"stopped by an operator":   {own + ":8-9", 1, [2]replica{stopped, stopped}, false},
		"external applier":         {other + ":5", 1, [2]replica{away, away}, false},
	} {
		s, r := snapshottest.New(election.Primary), progress{}
		p := &s.Servers[0]
		p.Committing, p.SemiSync = set(test.committing), topology.SemiSync{PrimaryOn: true, WaitCount: test.needed}
		p.Flavor = topology.MySQL
		p.UUID, _ = gtid.ParseUUID(own)
		require.False(t, r.cutOff(s, 0), name)
		var got [2]bool
		for probe := range got {
			for k, x := range test.replicas {
				sv := &s.Servers[k+1]
				link := &sv.Replication[0]
				sv.SemiSync.ReplicaOn, link.IO, link.Received = !x.async, x.io, gtid.PositionOfSet(set(own+x.received))
				link.ReadFile, link.ReadPos = "bin.1", link.ReadPos+x.reads
			}
			s.Now += acksInterval
			r.observe(s, 0)
			got[probe] = r.cutOff(s, 0)
		}
		require.Equal(t, [2]bool{false, test.want}, got, name)
	}
}
