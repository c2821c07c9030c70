package sim

import (
	"io"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	// releaseSeeds is the size from which a sweep must keep the percentages exactly.
	releaseSeeds = 10_000
	// falseAlarms bounds the probability that a shorter sweep fails a ceiling which the true share only just keeps.
	falseAlarms = 0.001
)

// allowedRuns returns how many of some runs may need an exemption. The ceiling is a percentage, and swept
// counts the seeds of the whole sweep.
func allowedRuns(ceiling float64, runs, swept int) int {
	if ceiling == 0 || swept >= releaseSeeds {
		return int(ceiling * float64(runs) / 100)
	}
	allowed, moreThanAllowed := runs, 0.0
	for allowed > 0 {
		moreThanAllowed += binomial(allowed, runs, ceiling/100)
		if moreThanAllowed > falseAlarms {
			break
		}
		allowed--
	}
	return allowed
}

// binomial is the probability of exactly k hits in n trials. Logarithms keep its factors in range.
func binomial(k, n int, p float64) float64 {
	logFactorial := func(n int) float64 {
		value, _ := math.Lgamma(float64(n + 1))
		return value
	}
	return math.Exp(logFactorial(n) - logFactorial(k) - logFactorial(n-k) + float64(k)*math.Log(p) + float64(n-k)*math.Log1p(-p))
}

func TestCeilings(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		ceiling              float64
		runs, swept, allowed int
	}{
		"zero in a short sweep":          {ceiling: 0, runs: 333, swept: 800, allowed: 0},
		"zero in a release's sweep":      {ceiling: 0, runs: 4159, swept: 10_000, allowed: 0},
		"rare in a short sweep":          {ceiling: 0.25, runs: 333, swept: 800, allowed: 5},
		"rare in the core suite":         {ceiling: 0.25, runs: 20, swept: 50, allowed: 2},
		"common in a short sweep":        {ceiling: 42, runs: 467, swept: 800, allowed: 229},
		"rare just below a release's":    {ceiling: 0.25, runs: 4159, swept: 9999, allowed: 22},
		"rare in a release's sweep":      {ceiling: 0.25, runs: 4159, swept: 10_000, allowed: 10},
		"common in a release's sweep":    {ceiling: 42, runs: 5800, swept: 10_000, allowed: 2436},
		"a sweep without such a cluster": {ceiling: 42, runs: 0, swept: 1, allowed: 0},
	} {
		for _, needed := range []int{tc.allowed, tc.allowed + 1} {
			counts := newTally("test", func(exemption) float64 { return tc.ceiling })
			counts.runs, counts.seeds[l1Interrupted.String()] = tc.runs, make([]uint64, needed)
			require.Len(t, counts.report(io.Discard, tc.swept), needed-tc.allowed, "%s: %d runs", name, needed)
		}
	}
}
