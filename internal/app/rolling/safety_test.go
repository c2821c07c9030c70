package rolling

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// rebooting is a fake whose servers restart some time after the program has ended.
type rebooting struct {
	*fake
	due map[string]time.Time
}

func rebootAfter(f *fake, delay time.Duration) {
	r := rebooting{f, map[string]time.Time{}}
	f.options.Cluster = r
	f.options.Program = func(_ context.Context, s monitor.ServerView) error {
		require.Empty(f.t, r.due, "%s is rebooted before the last server has stopped", s.Name)
		r.due[s.Name] = time.Now().Add(delay)
		return nil
	}
}

func (r rebooting) View(ctx context.Context) (monitor.View, error) {
	for name, at := range r.due {
		if time.Now().After(at) {
			delete(r.due, name)
			require.NoError(r.t, r.restart(ctx, monitor.ServerView{Name: name}))
		}
	}
	return r.fake.View(ctx)
}

// reports collects the lines that a run prints.
func (f *fake) reports() *strings.Builder {
	var all strings.Builder
	f.options.Report = func(line string) { all.WriteString(line + "\n") }
	return &all
}

func TestRestart(t *testing.T) {
	all := []string{"s2", "s3", "s1"}
	inVirtualTime(t, "begins after the program has ended", 3, func(t *testing.T, f *fake) {
		rebootAfter(f, 90*time.Second)
		reports := f.reports()
		require.NoError(t, f.roll())
		require.Equal(t, all, f.ran)
		require.NotContains(t, reports.String(), "warning")
	})
	inVirtualTime(t, "is still awaited by the run that continues", 3, func(t *testing.T, f *fake) {
		rebootAfter(f, 10*time.Minute)
		f.options.RequireRestart, f.options.Patience = true, 5*time.Minute
		require.ErrorContains(t, f.roll(), "s2 has not restarted")
		require.Empty(t, f.ran)
		f.options.Patience = time.Hour
		require.NoError(t, f.roll())
		require.Equal(t, all, f.ran)
	})
	inVirtualTime(t, "never comes", 3, func(t *testing.T, f *fake) {
		f.options.Program = func(context.Context, monitor.ServerView) error { return nil }
		reports := f.reports()
		require.NoError(t, f.roll())
		require.Equal(t, 3, strings.Count(reports.String(), "has not restarted within 2m0s"))
	})
	inVirtualTime(t, "is not recorded in the progress of 0.3.0", 3, func(t *testing.T, f *fake) {
		v, err := f.View(t.Context())
		require.NoError(t, err)
		f.node("s2").maintenance, f.node("s2").drain, f.options.RequireRestart = true, true, true
		require.NoError(t, os.WriteFile(journalOf(f.options.Dir, view{v}).path, []byte(`{"command":"`+digest(f.options.Command)+
			`","saved_at":"2000-01-01T00:00:00Z","primary":"s1","was_ready":true,"done":null,"current":"s2","ran":true,"was_drained":false}`), 0o600))
		require.NoError(t, f.roll())
		require.Equal(t, all[1:], f.ran)
		require.Empty(t, f.outOfService())
	})
}

// guarded is a fake that a program and the renewals of its run can use at the same time.
type guarded struct {
	*fake
	mu *sync.Mutex
}

func (g guarded) Command(ctx context.Context, c monitor.Command) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.fake.Command(ctx, c)
}

func TestHold(t *testing.T) {
	inVirtualTime(t, "lasts through a long program", 3, func(t *testing.T, f *fake) {
		f.options.Cluster = guarded{f, new(sync.Mutex)}
		elsewhere := f.options
		elsewhere.Dir = t.TempDir()
		f.hook = func(string) error {
			time.Sleep(10 * time.Minute)
			_, err := New(t.Context(), elsewhere)
			require.ErrorContains(t, err, "held by")
			return nil
		}
		require.NoError(t, f.roll())
		require.Empty(t, f.holder)
	})
	inVirtualTime(t, "is taken between the plan and the start", 3, func(t *testing.T, f *fake) {
		r, err := New(t.Context(), f.options)
		require.NoError(t, err)
		defer r.Close()
		require.Empty(t, f.holder, "a dry run holds the cluster")
		f.holder, f.heldAt = "another", time.Now()
		require.ErrorAs(t, r.Execute(t.Context()), new(*RefusedError))
		require.Empty(t, f.log)
	})
	inVirtualTime(t, "is lost", 3, func(t *testing.T, f *fake) {
		f.options.Cluster = afterCommand{f, func() {
			if len(f.ran) > 0 {
				f.holder, f.heldAt = "another", time.Now()
			}
		}}
		err := f.roll()
		require.ErrorContains(t, err, "has lost its hold on the cluster: held by another")
		require.NotErrorAs(t, err, new(*RefusedError), "something was done")
		require.Equal(t, []string{"s2"}, f.ran)
	})
	inVirtualTime(t, "of a killed command passes to the one that continues", 3, func(t *testing.T, f *fake) {
		r, err := New(t.Context(), f.options)
		require.NoError(t, err)
		require.NoError(t, r.confirmHold(t.Context()))
		r.Close()
		require.NotEmpty(t, f.holder)
		require.NoError(t, f.roll())
	})
}

func TestOutage(t *testing.T) {
	// needsS2 lets the primary die. The commits of its successor wait for s2.
	needsS2 := func(f *fake) {
		f.promote("s3")
		s2 := f.node("s2")
		f.node("s1").down = true
		f.outage = func() bool { return s2.maintenance || s2.stopped || !s2.after(time.Now(), 10) }
	}
	for name, program := range map[string]func(*fake) error{
		"after the restart":        func(*fake) error { return nil },
		"without auto_rejoin":      func(f *fake) error { f.node("s2").stopped = true; return nil },
		"before a restart":         func(f *fake) error { f.node("s2").started = time.Now().Add(-2 * time.Hour); return nil },
		"after the program failed": func(*fake) error { time.Sleep(14 * time.Second); return errors.New("exit status 1") },
	} {
		inVirtualTime(t, name, 3, func(t *testing.T, f *fake) {
			f.hook = func(string) error { needsS2(f); return program(f) }
			r, err := New(t.Context(), f.options)
			require.NoError(t, err)
			defer r.Close()
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			require.Error(t, r.Execute(ctx))
			require.False(t, f.outage())
			require.Equal(t, []string{"s2"}, f.ran)
		})
	}
	inVirtualTime(t, "before the program", 3, func(t *testing.T, f *fake) {
		relieved := false
		f.outage = func() bool { return !relieved && f.node("s2").maintenance }
		f.options.Cluster = afterCommand{f, func() { relieved = relieved || strings.Contains(strings.Join(f.log, ","), "maintenance s2 off") }}
		require.NoError(t, f.roll())
		require.True(t, relieved)
		require.Equal(t, []string{"s2", "s3", "s1"}, f.ran)
	})
}
