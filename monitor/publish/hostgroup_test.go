package publish

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestReadersBesideAnOfflinePrimary(t *testing.T) {
	t.Parallel()
	v := monitor.View{Primary: &monitor.Endpoint{Name: "s1", Address: "db1:3306"}, Servers: []monitor.ServerView{
		{Name: "s1", Address: "db1:3306", State: []string{topology.LabelPrimary, topology.LabelOffline}},
		{Name: "s2", Address: "db2:3306", State: []string{topology.LabelReplica, topology.LabelOffline}},
		{Name: "s3", Address: "db3:3306", State: []string{topology.LabelReplica, topology.LabelLagging}, LastResort: true},
	}}
	s3, err := backendOf("db3:3306")
	require.NoError(t, err)
	require.Equal(t, hostgroup{s3: online}, readersOf(v))
	listed, err := listings(v)
	require.NoError(t, err)
	require.Contains(t, listed, "s3")
	require.NotContains(t, listed, "s2")
}
