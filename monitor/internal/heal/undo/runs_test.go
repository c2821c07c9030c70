package undo

import (
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRunsHaveExactlyTheKeys(t *testing.T) {
	down := func(last int64, n int) (keys []key) {
		for i := range int64(n) {
			keys = append(keys, key(strconv.FormatInt(last-i, 10)))
		}
		return keys
	}
	for want, keys := range map[string][]key{
		"k IN (1,2,3)":       down(3, 3),
		"k BETWEEN -8 AND 7": down(7, 16),
		"k BETWEEN 1 AND 16 OR k BETWEEN 18 AND 33 OR k IN (-1,35)": slices.Concat(down(33, 16), []key{"35", "-1"}, down(16, 16)),
		"k BETWEEN 9223372036854775792 AND 9223372036854775807 OR k IN (9223372036854775808,-9223372036854775808)": append(
			down(math.MaxInt64, 16), "9223372036854775808", "-9223372036854775808"),
	} {
		require.Equal(t, want, inRuns("k", keys))
	}
}
