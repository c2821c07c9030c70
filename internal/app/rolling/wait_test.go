package rolling

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// returnTime is how long a server of the fake takes to catch up after its restart.
const returnTime = 20 * time.Second

func TestOwnWaits(t *testing.T) {
	inVirtualTime(t, "are short, but routers can notice a drain", 3, func(t *testing.T, f *fake) {
		drainedAt := map[string]time.Time{}
		f.wakes = true
		f.options.Cluster = afterCommand{f, func() {
			for _, n := range f.nodes {
				if n.drain && drainedAt[n.name].IsZero() {
					drainedAt[n.name] = time.Now()
				}
			}
		}}
		f.hook = func(name string) error {
			require.GreaterOrEqual(t, time.Since(drainedAt[name]), 2*time.Second)
			time.Sleep(returnTime)
			return nil
		}
		start := time.Now()
		require.NoError(t, f.roll())
		require.Less(t, time.Since(start)-3*returnTime, 12*time.Second)
	})
	inVirtualTime(t, "outlast replication that fails at once", 3, func(t *testing.T, f *fake) {
		var failsAt time.Time
		f.wakes, f.options.Patience = true, time.Minute
		f.hook = func(string) error {
			time.Sleep(returnTime)
			failsAt = time.Now().Add(900 * time.Millisecond)
			return nil
		}
		f.options.Cluster = afterCommand{f, func() {
			if !failsAt.IsZero() && time.Now().After(failsAt) {
				f.node("s2").stopped = true
			}
		}}
		require.ErrorContains(t, f.roll(), "s2 does not replicate")
		require.Equal(t, []string{"s2"}, f.outOfService())
	})
}

// slowS3 is a fake whose ticks go on, but show s3 by its last answer before s2 was restarted.
type slowS3 struct {
	*fake
	last     monitor.ServerView
	probedAt time.Time
}

func (s *slowS3) View(ctx context.Context) (monitor.View, error) {
	v, err := s.fake.View(ctx)
	i := slices.IndexFunc(v.Servers, func(s monitor.ServerView) bool { return s.Name == "s3" })
	if len(s.ran) == 0 {
		s.last, s.probedAt = v.Servers[i], s.fake.probedAt
	}
	s.last.State = v.Servers[i].State // the settings do not come from a probe
	v.Servers[i] = s.last
	v.Servers[i].ProbeAgeMS = time.Since(s.probedAt).Milliseconds()
	return v, err
}

func TestOldAnswerInANewViewDecidesNothing(t *testing.T) {
	inVirtualTime(t, "s3", 3, func(t *testing.T, f *fake) {
		f.wakes, f.options.Patience, f.options.Cluster = true, time.Minute, &slowS3{fake: f}
		require.ErrorContains(t, f.roll(), stale)
		require.Equal(t, []string{"s2"}, f.ran)
	})
}
