package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

// The driver slows its writes by the backlog of the possible successors, so it must find the same ones as a daemon.
func TestForecastSuccessorAgreesWithTheFullForecast(t *testing.T) {
	t.Parallel()
	states := map[string][]change{
		"healthy": nil, "down": {down}, "must not": {mustNot}, "preferred": {prefer}, "stopped": {threads("No", "No")},
		"full": {func(s *topology.Server) { s.Full = true }}, "acknowledges": {acknowledges},
	}
	refusals := 0
	for name2, s2 := range states {
		for name3, s3 := range states {
			for _, primary := range [][]change{nil, {strong}, {down}} {
				sight := Sight{Cluster: cluster(server(1, primary...), replica(2, 1, s2...), replica(3, 1, s3...)), Policy: policy()}
				want := ForecastFailover(sight)
				successor, rejected := ForecastSuccessor(sight)
				require.Equal(t, want.Successor, successor, "s2 %s, s3 %s", name2, name3)
				require.Equal(t, want.Rejected, rejected, "s2 %s, s3 %s", name2, name3)
				if successor == "" {
					refusals++
				}
			}
		}
	}
	require.NotZero(t, refusals)
}
