package publish

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/events"
)

// mover is a hook like the manual's DNS hook. Its script fails until the test repairs it, except for the event drain_set.
type mover struct {
	t     *testing.T
	dir   string
	hook  Hook
	hooks *Hooks
	view  atomic.Pointer[monitor.View]
}

func newMover(t *testing.T, change func(*Hook)) *mover {
	t.Helper()
	m := &mover{t: t, dir: t.TempDir(), hooks: NewHooks(zerolog.Nop(), nil)}
	program := script(t, `echo $LOCKSTEP_EVENT_ID >>"$1/runs"
if test -e "$1/hangs" && test $LOCKSTEP_EVENT = primary_changed; then touch "$1/hanging"; sleep 600; fi
test -e "$1/repaired" || test $LOCKSTEP_EVENT = drain_set`)
	m.hook = Hook{Name: "dns", Command: []string{program, m.dir}, Retries: 1, OnlyPrimaryMonitor: true, Timeout: time.Hour,
		Events: []string{PrimaryFound, PrimaryChanged, PrimaryLost, DrainSet, events.Alarm}}
	change(&m.hook)
	m.advertise(event(0).Primary, true)
	m.hooks.RepeatWhile(func(string) monitor.View { return *m.view.Load() })
	m.hooks.Set([]Hook{m.hook})
	return m
}

func (m *mover) advertise(primary *monitor.Endpoint, leads bool) {
	v := monitor.View{Primary: primary}
	v.Monitor.Primary = leads
	m.view.Store(&v)
}

func (m *mover) touch(name string) {
	require.NoError(m.t, os.WriteFile(filepath.Join(m.dir, name), nil, 0o600))
}

func (m *mover) offer(n int, name string) {
	e := event(n)
	e.Name = name
	m.hooks.Offer(e)
}

// runs returns the IDs of all attempts so far.
func (m *mover) runs() string {
	raw, _ := os.ReadFile(filepath.Join(m.dir, "runs")) // absent before the first attempt
	return strings.Join(strings.Fields(string(raw)), " ")
}

// runsAfter lets virtual time pass, which stands still while the script runs.
func (m *mover) runsAfter(d time.Duration) string {
	time.Sleep(d)
	synctest.Wait()
	return m.runs()
}

func withMover(t *testing.T, name string, change func(*Hook), test func(*testing.T, *mover)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m := newMover(t, change)
			defer func() { require.NoError(t, m.hooks.Close(t.Context())) }()
			test(t, m)
		})
	})
}

func unchanged(*Hook) {}

func TestAddressIsRepeatedUntilItMoves(t *testing.T) {
	for _, name := range []string{PrimaryFound, PrimaryChanged} {
		withMover(t, name, unchanged, func(t *testing.T, m *mover) {
			m.offer(1, name)
			require.Equal(t, "1 1", m.runsAfter(time.Minute), "the attempt and its retry")
			require.Equal(t, "1 1 1 1", m.runsAfter(time.Minute+2*time.Second), "one attempt a minute")

			m.offer(2, DrainSet)
			require.Equal(t, "1 1 1 1 2", m.runsAfter(0), "the queue goes on")
			failures := m.hooks.Failures("shop")
			require.Len(t, failures, 1, "the address is still wrong")
			require.Equal(t, HookFailure{Hook: "dns", Event: name, Err: failures[0].Err, Repeats: true}, failures[0])
			require.ErrorContains(t, failures[0].Err, "exit status 1")
			require.Empty(t, m.hooks.Failures("another"))

			m.touch("repaired")
			require.Equal(t, "1 1 1 1 2 1", m.runsAfter(time.Hour))
			require.Empty(t, m.hooks.Failures("shop"))
		})
	}
	withMover(t, "at once after a reload", unchanged, func(t *testing.T, m *mover) {
		m.offer(1, PrimaryChanged)
		m.runsAfter(time.Second)
		m.hooks.Set([]Hook{m.hook})
		require.Equal(t, "1 1 1", m.runsAfter(0))
		require.Len(t, m.hooks.Failures("shop"), 1, "the reload has repaired nothing")
	})
}

// Otherwise an all-clear could go out while the address is still wrong.
func TestReloadEndsNoFailureThatIsAboutToBeRepeated(t *testing.T) {
	m := newMover(t, unchanged)
	m.offer(1, PrimaryChanged)
	require.Eventually(t, func() bool { return len(m.hooks.Failures("shop")) > 0 }, time.Minute, time.Millisecond)
	m.touch("hangs")
	m.hooks.Set([]Hook{m.hook})
	require.Len(t, m.hooks.Failures("shop"), 1)
	m.offer(2, PrimaryLost)
	require.NoError(t, m.hooks.Close(t.Context()))
}

func TestAddressIsRepeatedOnlyWhileItIsRight(t *testing.T) {
	for name, change := range map[string]func(*mover){
		"no primary":      func(m *mover) { m.advertise(nil, true) },
		"another primary": func(m *mover) { m.advertise(&monitor.Endpoint{Name: "s3", Address: "10.0.0.3:3306"}, true) },
		"another address": func(m *mover) { m.advertise(&monitor.Endpoint{Name: "s2", Address: "10.0.0.9:3306"}, true) },
		"a secondary":     func(m *mover) { m.advertise(event(0).Primary, false) },
		"a newer event that is not for the hook": func(m *mover) {
			e := event(2)
			e.PrimaryMonitor = false
			m.hooks.Offer(e)
		},
		"a reload that ends the retries": func(m *mover) {
			m.hook.Retries = 0
			m.hooks.Set([]Hook{m.hook})
		},
	} {
		withMover(t, name, unchanged, func(t *testing.T, m *mover) {
			m.offer(1, PrimaryChanged)
			m.runsAfter(time.Second)
			change(m)
			require.Equal(t, "1 1", m.runsAfter(time.Hour))
			for _, f := range m.hooks.Failures("shop") {
				require.False(t, f.Repeats)
			}
		})
	}
	withMover(t, "superseded during its retries", unchanged, func(t *testing.T, m *mover) {
		m.offer(1, PrimaryChanged)
		m.offer(2, PrimaryLost)
		require.Equal(t, "1 1 2 2", m.runsAfter(time.Hour), "nor is primary_lost repeated")
	})
}

func TestOtherHooksRepeatNothing(t *testing.T) {
	for name, change := range map[string]func(*Hook){
		"all events": func(h *Hook) { h.Events = nil },
		"one event":  func(h *Hook) { h.Events = []string{PrimaryChanged} },
		"no retries": func(h *Hook) { h.Retries = 0 },
	} {
		withMover(t, name, change, func(t *testing.T, m *mover) {
			m.offer(1, PrimaryChanged)
			require.Len(t, strings.Fields(m.runsAfter(time.Hour)), 1+m.hook.Retries)
			require.False(t, m.hooks.Failures("shop")[0].Repeats)
		})
	}
}

func TestWhatEndsAFailure(t *testing.T) {
	for name, end := range map[string]func(*mover){
		"a success": func(m *mover) { m.offer(2, DrainSet) },
		"a reload":  func(m *mover) { m.hooks.Set([]Hook{m.hook}) },
		"removal":   func(m *mover) { m.hooks.Set(nil) },
	} {
		withMover(t, name, unchanged, func(t *testing.T, m *mover) {
			m.offer(1, events.Alarm)
			m.runsAfter(0)
			require.Empty(t, m.hooks.Failures("shop"), "a retry is left")
			m.runsAfter(time.Hour)
			require.Len(t, m.hooks.Failures("shop"), 1)
			end(m)
			m.runsAfter(0)
			require.Empty(t, m.hooks.Failures("shop"))
		})
	}
	withMover(t, "a reload of a daemon that may no longer repeat", unchanged, func(t *testing.T, m *mover) {
		m.offer(1, PrimaryChanged)
		m.runsAfter(time.Second)
		m.advertise(event(0).Primary, false)
		m.runsAfter(time.Hour)
		require.Len(t, m.hooks.Failures("shop"), 1, "the hook is still broken")
		m.hooks.Set([]Hook{m.hook})
		m.runsAfter(0)
		require.Empty(t, m.hooks.Failures("shop"))
	})
	withMover(t, "the report of a failure raises none", unchanged, func(t *testing.T, m *mover) {
		e := event(1)
		e.Name, e.Code = events.Alarm, "hook_failed"
		m.hooks.Offer(e)
		require.Equal(t, "1 1", m.runsAfter(time.Hour))
		require.Empty(t, m.hooks.Failures("shop"))
	})
}

// A host that has lost the primary must drop its virtual address at once.
func TestNewEventEndsAHangingRepetition(t *testing.T) {
	for cluster, runs := range map[string]string{"shop": "1 1 1 2", "another": "1 1 1 2 1"} {
		t.Run(cluster, func(t *testing.T) { loseWhileRepeating(t, cluster, runs) })
	}
}

func loseWhileRepeating(t *testing.T, cluster, runs string) {
	t.Helper()
	m := newMover(t, unchanged)
	m.hooks.repeatInterval = time.Hour
	m.offer(1, PrimaryChanged)
	require.Eventually(t, func() bool { return len(m.hooks.Failures("shop")) > 0 }, time.Minute, time.Millisecond)
	m.touch("hangs")
	m.touch("repaired")
	m.hooks.Set([]Hook{m.hook})
	require.Eventually(t, func() bool {
		_, err := os.Stat(filepath.Join(m.dir, "hanging"))
		return err == nil
	}, time.Minute, time.Millisecond)
	require.NoError(t, os.Remove(filepath.Join(m.dir, "hangs")))
	lost := event(2)
	lost.Name, lost.Cluster = PrimaryLost, cluster
	m.hooks.Offer(lost)
	require.Eventually(t, func() bool { return m.runs() == runs }, time.Minute, time.Millisecond)
	require.NoError(t, m.hooks.Close(t.Context()))
	require.Empty(t, m.hooks.Failures(cluster))
}
