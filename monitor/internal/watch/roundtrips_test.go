package watch

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/planning"
)

func TestFailoverNear(t *testing.T) {
	t.Parallel()
	const now, before, soon = time.Hour, time.Minute, time.Hour + time.Second
	for name, tc := range map[string]struct {
		verdict planning.Verdict
		want    bool
	}{
		"healthy":               {},
		"just failed":           {planning.Verdict{Failed: true, Since: now}, true},
		"the locks expire soon": {planning.Verdict{Failed: true, Since: before, At: soon}, true},
		"revocable soon":        {planning.Verdict{Failed: true, Since: before, RevokeAt: soon}, true},
		"refused long ago":      {planning.Verdict{Failed: true, Since: before, At: before}, false},
	} {
		require.Equal(t, tc.want, failoverNear(tc.verdict, now, 2*time.Second), name)
	}
}
