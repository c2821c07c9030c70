package rolling

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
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
		var failsAt atomic.Pointer[time.Time] // the hold is renewed while the program runs
		f.wakes, f.options.Patience = true, time.Minute
		f.hook = func(string) error {
			time.Sleep(returnTime)
			failsAt.Store(new(time.Now().Add(900 * time.Millisecond)))
			return nil
		}
		f.options.Cluster = afterCommand{f, func() {
			if at := failsAt.Load(); at != nil && time.Now().After(*at) {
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

// slowChecks is a fake whose checks of s2 or s3 answer late after an event, and then find something.
type slowChecks struct {
	*fake
	server string
	event  func() bool
	finds  func(*monitor.View, *monitor.ServerView)
	since  time.Time
}

func (s *slowChecks) View(ctx context.Context) (monitor.View, error) {
	v, err := s.fake.View(ctx)
	if !s.event() {
		s.since = time.Now()
		return v, err
	}
	server := &v.Servers[slices.IndexFunc(v.Servers, func(sv monitor.ServerView) bool { return sv.Name == s.server })]
	if server.Checked = time.Since(s.since) > 8*time.Second; server.Checked {
		s.finds(&v, server)
	}
	return v, err
}

func TestBackgroundChecksAreAwaited(t *testing.T) {
	unfit := func(v *monitor.View, _ *monitor.ServerView) {
		v.Readiness = readiness.Blocked(readiness.Blocker{Code: "damaged_table", Text: "a table is damaged"})
	}
	async := func(_ *monitor.View, s *monitor.ServerView) { s.SemiSync = &monitor.SemiSyncView{Replica: true} }
	s2IsBack := func(f *fake) bool { return len(f.ran) > 0 && f.node("s2").after(time.Now(), 20) }
	switched := func(f *fake) bool { return f.primary == "s2" }
	for name, tc := range map[string]struct {
		server string
		event  func(*fake) bool
		finds  func(*monitor.View, *monitor.ServerView)
		err    string
		ran    []string
	}{
		"a fault after a restart":                 {"s2", s2IsBack, unfit, "a table is damaged", []string{"s2"}},
		"no acknowledgement after a restart":      {"s2", s2IsBack, async, "without s3, 0 replicas", []string{"s2"}},
		"no acknowledgement after the switchover": {"s3", switched, async, "without s1, 0 replicas", []string{"s2", "s3"}},
	} {
		inVirtualTime(t, name, 3, func(t *testing.T, f *fake) {
			f.wakes, f.options.Patience = true, time.Minute
			f.options.Cluster = &slowChecks{fake: f, server: tc.server, event: func() bool { return tc.event(f) }, finds: tc.finds}
			require.ErrorContains(t, f.roll(), tc.err)
			require.Equal(t, tc.ran, f.ran)
		})
	}
}
