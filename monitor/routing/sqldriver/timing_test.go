package sqldriver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/internal/watch"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

func TestTimingWithoutAnAnnouncement(t *testing.T) {
	s, err := parseDSN("app@tcp(a,b)/shop")
	require.NoError(t, err)
	_, unannounced, err := firstMonitor(s.monitor, watch.Options{})
	require.NoError(t, err)
	m, err := watch.NewPassive(withTiming(s.monitor, unannounced), watch.Options{})
	require.NoError(t, err)
	for _, usual := range []locks.Settings{
		{Interval: time.Second, Timeout: 2 * time.Second}, {Interval: watch.DefaultInterval, Timeout: watch.DefaultTimeout},
	} {
		theirs, err := locks.Derive(usual)
		require.NoError(t, err)
		require.LessOrEqual(t, m.Timing().Lease, theirs.Lease)
		require.GreaterOrEqual(t, m.Timing().WaitTimeout, theirs.WaitTimeout)
	}
	s, err = parseDSN("app@tcp(a,b)/shop?lockstepInterval=5s")
	require.NoError(t, err)
	_, unannounced, err = firstMonitor(s.monitor, watch.Options{})
	require.NoError(t, err)
	require.Equal(t, presence.Timing{Interval: 5 * time.Second, Timeout: watch.DefaultTimeout, WaitTimeout: 11 * time.Second}, unannounced)
}

// TestLeaseIsThatOfTheMonitors, from the first view that names a primary, although the DSN would allow an hour.
func TestLeaseIsThatOfTheMonitors(t *testing.T) {
	primary, replica, theirs := monitored(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()

	s, err := parseDSN(fmt.Sprintf("app@tcp(%s,%s)/?lockstepInterval=100ms&lockstepTimeout=30m", primary.Addr(), replica.Addr()))
	require.NoError(t, err)
	source, err := s.source(newStartup())
	require.NoError(t, err)
	var leases []time.Duration
	source.Watch(ctx, func(v routing.View) {
		if v.Primary != "" {
			leases = append(leases, v.Until-routing.Now())
			cancel()
		}
	})
	require.NotEmpty(t, leases)
	require.LessOrEqual(t, leases[0], time.Duration(theirs.Monitor.Timing.LeaseMS)*time.Millisecond)
}

// spell is the answer of a server on which a monitor announces the same number of milliseconds three times.
func spell(ms uint64) string {
	digits := []byte(fmt.Sprintf("%025b", ms))
	slices.Reverse(digits)
	return strings.Repeat(string(digits), 3) + "1"
}

func TestTimingIsThatOfThePublisher(t *testing.T) {
	const silent, unreachable = 0, 13
	var asked []uint64
	l := timingLearner{ask: func(_ context.Context, _ string, connection uint64) (string, error) {
		if asked = append(asked, connection); connection == unreachable {
			return "", errors.New("too many connections")
		}
		return spell(connection), nil
	}}
	published := func(name string, connection uint64) view.ServerView {
		return view.ServerView{Name: name, PrimaryLockOwner: &view.OwnerView{ConnectionID: connection, Trusted: name != "forged"}}
	}
	learns := func(want time.Duration, primary string, servers ...view.ServerView) {
		t.Helper()
		v := view.View{Servers: servers}
		if primary != "" {
			v.Primary = &view.Endpoint{Name: primary}
		}
		got, known := l.observe(t.Context(), v)
		require.Equal(t, want != 0, known)
		if known {
			require.Equal(t, presence.Timing{Interval: want, Timeout: want, WaitTimeout: want}, got)
		}
	}
	learns(0, "", published("forged", 9000))
	learns(time.Second, "", published("a", 1000), published("forged", 9000))
	learns(0, "", published("a", 1000), published("b", 2000))
	learns(time.Second, "a", published("a", 1000), published("b", 2000))
	learns(2*time.Second, "b", published("a", 1000), published("b", 2000))
	learns(2*time.Second, "b", published("b", silent))
	learns(0, "b", published("b", unreachable))
	learns(0, "b", published("b", unreachable))
	require.Equal(t, []uint64{1000, 2000, silent, unreachable, unreachable}, asked)
}

func TestPledgeConfirmsTheTimingWithoutAQuery(t *testing.T) {
	l := timingLearner{ask: func(context.Context, string, uint64) (string, error) { return spell(9000), nil }}
	v := view.View{
		Primary: &view.Endpoint{Name: "a"},
		Servers: []view.ServerView{{Name: "a", PrimaryLockOwner: &view.OwnerView{ConnectionID: 7, Trusted: true}}},
	}
	v.Monitor.Timing = view.TimingView{IntervalMS: 1000, TimeoutMS: 2000, WaitTimeoutMS: 5000}
	for _, pledged := range []bool{true, false} { // the publisher keeps its timing when it withdraws the pledge
		view.FactsOf(&v).Pledged = pledged
		got, known := l.observe(t.Context(), v)
		require.True(t, known)
		require.Equal(t, initTiming, got)
	}
}
