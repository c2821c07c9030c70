package checks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestMissingTLSIsAFaultOnlyIfReplicasInsist(t *testing.T) {
	t.Parallel()
	verifying := topology.ReplicationTLS{Verify: topology.VerifyOn}
	for name, x := range map[string]struct {
		flavor     topology.Flavor
		clusterTLS bool
		channel    topology.Replication
		configured topology.ReplicationTLS
		who        string
	}{
		"MySQL":                  {flavor: topology.MySQL, clusterTLS: true, channel: topology.Replication{TLS: true}, who: "s1 and s3"},
		"MySQL, s3 in the clear": {flavor: topology.MySQL, clusterTLS: true, who: "s1"},
		"MySQL in the clear":     {flavor: topology.MySQL},
		"MariaDB":                {flavor: topology.MariaDB, clusterTLS: true, channel: topology.Replication{TLS: true}},
		"MariaDB that verifies": {flavor: topology.MariaDB, clusterTLS: true,
			channel: topology.Replication{TLS: true, TLSOptions: verifying}, who: "s3"},
		"MariaDB that is to verify": {flavor: topology.MariaDB, clusterTLS: true,
			channel: topology.Replication{TLS: true}, configured: verifying, who: "s3"},
	} {
		x.channel.SourceServerID = 1
		in := Input{TLS: x.clusterTLS, Servers: []topology.Server{
			{Name: "s1", ServerID: 1, Evidence: topology.Answered, Flavor: x.flavor},
			{Name: "s2", ServerID: 2, Evidence: topology.Answered, Flavor: x.flavor, LacksTLS: true},
			{Name: "s3", ServerID: 3, Evidence: topology.Answered, Flavor: x.flavor, Replication: []topology.Replication{x.channel}},
		}}
		faults := findMissingTLS(&operation.Policy{ReplicationTLSOptions: map[string]topology.ReplicationTLS{"s3": x.configured}}, in)
		if x.who == "" {
			require.Empty(t, faults, name)
			continue
		}
		require.Len(t, faults, 1, name)
		require.Equal(t, "s2 offers no TLS, without which "+x.who+" cannot replicate from it", faults["s2"].Text, name)
	}
}

func TestServerThatOnlyFollowsNeedsNoTLS(t *testing.T) {
	t.Parallel()
	in := Input{TLS: true, Servers: []topology.Server{
		{Name: "s1", Evidence: topology.Answered, Flavor: topology.MySQL},
		{Name: "s2", Evidence: topology.Answered, Flavor: topology.MySQL, LacksTLS: true, Promotion: topology.MustNot},
	}}
	require.Empty(t, findMissingTLS(&operation.Policy{}, in))
	in.Servers[1].SemiSync.ReplicaOn = true
	require.Contains(t, findMissingTLS(&operation.Policy{}, in), "s2", "a successor may need its copy of a commit")
}
