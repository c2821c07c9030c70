package replica

import "slices"

// Avoided says which replicas get no new readers because their errant transactions have changed rows. Such a replica keeps its
// readers if no other replica is healthy: a few wrong rows do not justify moving all reads to the primary.
func Avoided(servers []Candidate) []bool {
	avoided := make([]bool, len(servers))
	if slices.ContainsFunc(servers, func(c Candidate) bool { return c.Problems.Healthy() && !c.ChangedRows }) {
		for i, c := range servers {
			avoided[i] = c.ChangedRows && c.Problems.HealthyExcept(Lagging)
		}
	}
	return avoided
}
