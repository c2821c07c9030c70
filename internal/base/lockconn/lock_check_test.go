package lockconn

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestReusable(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, tc := range map[string]struct {
		took, now, maxAge time.Duration
		want              bool
	}{
		"three round trips later":       {40 * ms, 160 * ms, time.Second, true},
		"four round trips later":        {40 * ms, 200 * ms, time.Second, false},
		"a nearby server":               {ms, 10 * ms, time.Second, false},
		"the age counts from the query": {time.Second, time.Second, time.Second, false},
		"not allowed":                   {40 * ms, 40 * ms, 0, false},
	} {
		require.Equal(t, tc.want, Check{DoneAt: tc.took}.Reusable(tc.now, tc.maxAge), name)
	}
}
