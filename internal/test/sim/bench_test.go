package sim

import "testing"

// BenchmarkRun runs one seed after the other on one core.
func BenchmarkRun(b *testing.B) {
	b.ReportAllocs()
	var simulated float64
	var ticks int
	for seed := uint64(1); b.Loop(); seed++ {
		r := Run(Expand(seed), false)
		simulated += r.Length.Seconds()
		ticks += r.Stats.Ticks
	}
	b.ReportMetric(simulated/b.Elapsed().Seconds(), "simulated-s/s")
	b.ReportMetric(b.Elapsed().Seconds()*1e6/float64(ticks), "us/tick")
}
