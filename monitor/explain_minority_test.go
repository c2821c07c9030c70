package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEnough(t *testing.T) {
	t.Parallel()
	for n, want := range map[int]string{1: "a, b or c", 2: "2 of a, b and c", 3: "a, b and c"} {
		require.Equal(t, want, enough([]string{"a", "b", "c"}, n))
	}
}
