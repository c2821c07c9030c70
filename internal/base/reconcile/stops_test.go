package reconcile

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestEntryCoversOnlyWhatIsLeftToStart(t *testing.T) {
	t.Parallel()
	type channels = []topology.Replication
	full, receiver := Stops{"s3": {"", "feed"}}, Stops{"receiver s3": nil}
	for name, x := range map[string]struct {
		channels    channels
		stops, want Stops
	}{
		"replicates":                    {channels{channel("", 2, "Yes", "Yes")}, full, Stops{}},
		"only applies":                  {channels{channel("", 1, "No", "Yes")}, full, receiver},
		"connects to the old primary":   {channels{channel("", 1, "Connecting", "Yes")}, full, receiver},
		"stopped":                       {channels{channel("", 1, "No", "No")}, full, full},
		"no channel":                    {nil, full, full},
		"only applies, beside a feed":   {channels{channel("", 2, "No", "Yes"), channel("feed", 9, "Yes", "Yes")}, full, receiver},
		"the feed receives nothing":     {channels{channel("", 2, "No", "Yes"), channel("feed", 9, "No", "Yes")}, full, full},
		"the receiver is still stopped": {channels{channel("", 2, "No", "Yes")}, receiver, receiver},
		"it has yet to be repointed":    {channels{channel("", 1, "Connecting", "Yes")}, receiver, receiver},
		"the receiver connects":         {channels{channel("", 2, "Connecting", "Yes")}, receiver, Stops{}},
	} {
		servers := promoted(t)
		servers[2].Replication = x.channels
		got, changed := x.stops.Reviewed(servers, topology.NewGraph(servers), 1, 2)
		require.Equal(t, x.want, got, name)
		require.Equal(t, len(x.want) == 0 || len(x.want["s3"]) != len(x.stops["s3"]), changed, name)
	}
}
