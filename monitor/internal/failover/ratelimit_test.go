package failover

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRateLimit(t *testing.T) {
	t.Parallel()
	var none *RateLimit
	require.Empty(t, none.take("a", 0))
	none.release("a")
	l := &RateLimit{}
	for _, c := range []string{"a", "b", "c"} {
		require.Empty(t, l.take(c, time.Second), "no limit")
	}
	l = &RateLimit{}
	l.Set(2, time.Minute)
	require.Empty(t, l.take("b", 10*time.Second))
	require.Empty(t, l.take("a", 20*time.Second))
	require.Empty(t, l.take("a", 30*time.Second), "one that has begun may begin anew")
	require.Equal(t, "a, b failed over within the last 1m0s, and max_failovers is 2: this cluster waits for another 30s; "+
		"acknowledge one of them with lockstepctl ack, or start the failover manually",
		Gate{RateLimit: l.take("c", 40*time.Second)}.Reason())
	require.NotEmpty(t, l.take("c", 69*time.Second))
	require.Empty(t, l.take("c", 70*time.Second), "that of b is long ago")
	require.NotEmpty(t, l.take("d", 71*time.Second))
	l.release("c")
	require.Empty(t, l.take("d", 72*time.Second))
	require.NotEmpty(t, l.take("e", 73*time.Second))
	l.Set(0, time.Minute)
	require.Empty(t, l.take("e", 74*time.Second))
}
