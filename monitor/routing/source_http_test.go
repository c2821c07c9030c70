package routing

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// memoryDaemons answers the requests of a source in virtual time. The daemons are known by their hosts.
type memoryDaemons struct {
	mu       sync.Mutex
	primary  map[string]string
	delay    map[string]time.Duration
	full     bool
	requests map[string]int
}

func (d *memoryDaemons) change(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

func (d *memoryDaemons) count(request string) (n int) {
	d.change(func() { n = d.requests[request] })
	return n
}

func (d *memoryDaemons) RoundTrip(r *http.Request) (*http.Response, error) {
	var primary string
	var delay time.Duration
	var full bool
	request := r.URL.Host + strings.TrimPrefix(r.URL.Path, "/v1/clusters/main")
	d.change(func() {
		d.requests[request]++
		primary, delay, full = d.primary[r.URL.Host], d.delay[r.URL.Host], d.full
	})
	isStream := strings.HasSuffix(request, "/events")
	if isStream && full {
		return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}, nil
	}
	if isStream {
		delay = time.Hour
	}
	select {
	case <-r.Context().Done():
		return nil, r.Context().Err()
	case <-time.After(delay):
	}
	v := monitorView()
	if v.Primary = nil; primary != "" {
		v.Primary = &view.Endpoint{Name: primary}
	}
	body, err := json.Marshal(v)
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(body))}, err
}

// threeDaemons starts a source whose daemons a, b and c name s1, and returns a function for the views since its last call.
func threeDaemons(t *testing.T, prepare func(*memoryDaemons)) (d *memoryDaemons, source Hurrier, primaries func() []string) {
	t.Helper()
	d = &memoryDaemons{
		primary: map[string]string{"a": "s1", "b": "s1", "c": "s1"}, delay: map[string]time.Duration{}, requests: map[string]int{},
	}
	prepare(d)
	s, err := FromURL(URLConfig{URLs: []string{"http://a", "http://b", "http://c"}, Client: &http.Client{Transport: d}})
	require.NoError(t, err)
	views := watch(t, s)
	require.Implements(t, (*Hurrier)(nil), s)
	source, _ = s.(Hurrier)
	return d, source, func() (named []string) {
		for synctest.Wait(); len(views) > 0; {
			named = append(named, (<-views).Primary)
		}
		return named
	}
}

func TestOnlyTheDaemonInUseIsAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _, _ := threeDaemons(t, func(d *memoryDaemons) { d.full = true })
		time.Sleep(50*time.Second - time.Millisecond)
		d.change(func() { require.Equal(t, map[string]int{"a": 100, "a/events": 1}, d.requests) })
	})
}

func TestVanishedDaemonDoesNotDelayTheFailover(t *testing.T) {
	for failoverAt := 3 * time.Second; failoverAt < 6*time.Second; failoverAt += 330 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			d, source, primaries := threeDaemons(t, func(*memoryDaemons) {})
			time.Sleep(time.Second)
			d.change(func() { d.delay["a"], d.primary = time.Hour, nil })
			time.Sleep(failoverAt)
			require.Contains(t, primaries(), "")
			d.change(func() { d.primary = map[string]string{"c": "s2"} })
			source.Hurry()
			time.Sleep(lookGap)
			require.Contains(t, primaries(), "s2", failoverAt)
			require.Equal(t, 1, d.count("c/events"), "the stream follows the daemon in use")
		})
	}
}

func TestVanishedDaemonHardlyDelaysTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, primaries := threeDaemons(t, func(d *memoryDaemons) { d.delay["a"] = time.Hour })
		time.Sleep(250 * time.Millisecond)
		require.Equal(t, []string{"s1"}, primaries())
	})
}

// A view without a primary would close the application's connections.
func TestSlowDaemonIsPreferredToThoseThatAreCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, primaries := threeDaemons(t, func(d *memoryDaemons) {
			d.delay["b"], d.primary = 1500*time.Millisecond, map[string]string{"b": "s1"}
		})
		time.Sleep(10 * time.Second)
		require.Equal(t, []string{"s1", "s1", "s1", "s1", "s1"}, primaries())
	})
}

func TestReplicasAreLeftWhileNoDaemonAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &memoryDaemons{primary: map[string]string{"a": "s1"}, delay: map[string]time.Duration{}, requests: map[string]int{}}
		s, err := FromURL(URLConfig{URLs: []string{"http://a"}, Client: &http.Client{Transport: d}})
		require.NoError(t, err)
		views := watch(t, s)
		var last View
		readableAfter := func(pause time.Duration) bool {
			time.Sleep(pause)
			for synctest.Wait(); len(views) > 0; {
				last = <-views
			}
			return last.Servers[1].Readable
		}
		require.True(t, readableAfter(0))
		d.change(func() { d.delay["a"] = time.Hour })
		require.True(t, readableAfter(4*time.Second), "a daemon's restart moves no readers")
		require.False(t, readableAfter(4*time.Second))
		require.Contains(t, last.Reason, "no daemon can be asked")
		d.change(func() { d.delay["a"] = 0 })
		require.True(t, readableAfter(3*time.Second))
	})
}

func TestPasswordInAURLIsNotRepeated(t *testing.T) {
	d := newDaemon(t, false)
	d.broken.Store(true)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var failure error
	s, err := FromURL(URLConfig{
		URLs: []string{strings.Replace(d.URL, "//", "//proxy:hunter2@", 1)}, Timeout: time.Minute,
		OnError: func(err error) { failure = err; stop() },
	})
	require.NoError(t, err)
	s.Watch(ctx, func(View) {})
	require.ErrorContains(t, failure, "404")
	require.NotContains(t, failure.Error(), "hunter2")
}
