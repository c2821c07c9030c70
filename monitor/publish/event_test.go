package publish

import (
	"context"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// calm is a cluster in which all is well.
func calm() monitor.View {
	v := monitor.View{Cluster: "shop", Tick: 1, Primary: &monitor.Endpoint{Name: "s1", Address: "10.0.0.1:3306"},
		Reason: "why", ValidForMS: 4000,
		Monitor: monitor.MonitorView{Name: "m1", Primary: true, Role: election.Primary, Reason: "3 of 3",
			Timing: monitor.TimingView{IntervalMS: 10, LeaseMS: 6000}}}
	for i, state := range [][]string{{"Primary", "Running"}, {"Replica", "Read-only", "Running"}, {"Replica", "Read-only", "Running"}} {
		n := string(rune('1' + i))
		v.Servers = append(v.Servers, monitor.ServerView{Name: "s" + n, Address: "10.0.0." + n + ":3306", State: state})
	}
	return v
}

// The page describes every event and no other.
func TestHooksPage(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/hooks.md")
	require.NoError(t, err)
	_, table, ok := strings.Cut(string(page), "## Events")
	require.True(t, ok)
	table, _, _ = strings.Cut(table, "\n## ")
	got := map[string]bool{}
	for _, line := range strings.Split(table, "\n") {
		first, _, _ := strings.Cut(strings.TrimPrefix(line, "|"), "|")
		if strings.HasPrefix(line, "|") {
			for _, m := range regexp.MustCompile("`([a-z_]+)`").FindAllStringSubmatch(first, -1) {
				got[m[1]] = true
			}
		}
	}
	require.Equal(t, Names(), slices.Sorted(maps.Keys(got)))
	for _, v := range environment(Event{}) {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "LOCKSTEP_") {
			require.Contains(t, string(page), "`"+name+"`")
		}
	}
}

// changing is a monitor whose view a test sets.
type changing struct {
	mu   sync.Mutex
	view monitor.View
	ops  []operation.Record
	wake chan struct{}
}

func newChanging(v monitor.View) *changing { return &changing{view: v, wake: make(chan struct{}, 1)} }

func (c *changing) set(change func(v *monitor.View)) {
	c.mu.Lock()
	change(&c.view)
	c.mu.Unlock()
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *changing) View() monitor.View {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.view
}

func (c *changing) Operations() []operation.Record { return c.ops }

func (c *changing) Watch(ctx context.Context, fn func(monitor.View)) {
	for {
		fn(c.View())
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		}
	}
}

func TestFollow(t *testing.T) {
	src := newChanging(calm())
	ctx, cancel := context.WithCancel(t.Context())
	events := make(chan Event, 100)
	done := make(chan struct{})
	log := &buffer{}
	go func() {
		defer close(done)
		Follow(ctx, src, zerolog.New(log), func(e Event) { events <- e })
	}()
	next := func(want string) {
		t.Helper()
		select {
		case e := <-events:
			require.Equal(t, want, e.Name)
		case <-time.After(time.Minute):
			t.Fatal("no event " + want)
		}
	}
	next(MajorityGained)
	next(MonitorSettled)
	next(PrimaryFound)
	// Nobody is woken for a view that merely expires.
	src.mu.Lock()
	src.view.Primary = nil
	src.mu.Unlock()
	next(PrimaryLost)
	src.set(func(v *monitor.View) { v.Primary = &monitor.Endpoint{Name: "s2"} })
	next(PrimaryChanged)
	src.mu.Lock()
	cancel() // the last view is that of after it
	src.view.Tick, src.view.Primary = 0, nil
	src.mu.Unlock()
	<-done
	next(PrimaryLost)
	require.Empty(t, events)
	require.Contains(t, log.String(), `"event":"primary_changed"`)
	require.Contains(t, log.String(), `"from":"s1"`)
}
