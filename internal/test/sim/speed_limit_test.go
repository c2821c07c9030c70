package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

const (
	// operatorsSpeedLimit is set on s2, so a monitor can only know it from the state table.
	operatorsSpeedLimit = 50_000
	hotClients          = 3
	hotSize             = 32 << 10
)

// hotRows is a cluster with max_catch_up whose direct clients escape the commit delay. They write twice as fast as the
// replicas apply, and each waits for its acknowledgement.
type hotRows struct {
	*cluster
	limit   time.Duration
	writing bool
	// version is that of the monitors that start from now on.
	version string
	// slowest is the longest time that a client has waited.
	slowest time.Duration
}

func overloadedByHotRows(t *testing.T, prepare func(*hotRows)) *hotRows {
	t.Helper()
	h := &hotRows{cluster: installedCluster(t, "MariaDB"), limit: 3 * time.Second, writing: true}
	h.opt.Newer = true
	h.configure = func(_ *instance, cfg *monitor.Config) []monitor.Option {
		cfg.Policy.MaxCatchUp, cfg.Version = h.limit, h.version
		return nil
	}
	h.servers[1].throttleSet = map[string]uint64{"read_binlog_speed_limit": operatorsSpeedLimit}
	h.replaceMonitors()
	h.rest()
	prepare(h)
	h.opt.Lag = 100 * time.Millisecond
	for range hotClients {
		h.keepWriting(nil)
	}
	h.pass(30 * time.Second)
	return h
}

// limitedCluster returns once both replicas have a speed limit.
func limitedCluster(t *testing.T) *hotRows {
	t.Helper()
	h := overloadedByHotRows(t, func(*hotRows) {})
	require.Equal(t, []string{"s2", "s3"}, h.limited())
	return h
}

func (h *hotRows) keepWriting(last *write) {
	p := h.servers[0]
	if !h.writing || !p.up || p.readOnly {
		return
	}
	queued := slices.ContainsFunc(p.sorted(), func(s *session) bool { return s.waited > 0 }) // behind SET GLOBAL read_only=1
	if last == nil || last.acked && !queued && h.w.now-last.sent >= hotClients*25*time.Millisecond {
		last = &write{c: h.cluster, from: h.monitors[0], sent: h.w.now, size: hotSize, direct: true}
		h.send(last, p)
	} else if !last.acked {
		h.slowest = max(h.slowest, h.w.now-last.sent)
	}
	h.w.after(5*time.Millisecond, func() { h.keepWriting(last) })
}

// limited names the servers whose speed limit is not the operator's.
func (h *hotRows) limited() (names []string) {
	for i, own := range []uint64{0, operatorsSpeedLimit, 0} {
		if s := h.servers[i]; s.speedLimit() != own {
			names = append(names, s.name)
		}
	}
	return names
}

func (h *hotRows) backlog() int {
	return len(h.servers[0].log) - max(len(h.servers[1].log), len(h.servers[2].log))
}

// requireBounded lets the overload go on. The replicas apply about 20 transactions a second, so the limit is a backlog of 60.
func (h *hotRows) requireBounded(t *testing.T) {
	t.Helper()
	h.slowest = 0
	before := len(h.servers[0].log)
	for range 40 {
		h.pass(time.Second)
		require.Less(t, h.backlog(), 70)
		require.Empty(t, h.leader().View().Faults)
	}
	require.Greater(t, len(h.servers[0].log)-before, 40*20*9/10, "capacity is wasted")
	require.Less(t, h.slowest, time.Second)
	require.Zero(t, h.servers[0].noTx)
}

func TestMonitorStopsWhileTheSpeedIsLimited(t *testing.T) {
	t.Parallel()
	for name, stop := range map[string]func(*hotRows){
		"killed":     func(h *hotRows) { h.kill(h.leader(), false) },
		"host lost":  func(h *hotRows) { h.kill(h.leader(), true) },
		"frozen":     func(h *hotRows) { h.freeze(h.leader(), 30*time.Second) },
		"terminated": func(h *hotRows) { h.halt(h.leader()) },
	} {
		t.Run(name, func(t *testing.T) {
			h := limitedCluster(t)
			h.requireBounded(t)
			stop(h)
			h.pass(50 * time.Second)
			require.Equal(t, []string{"s2", "s3"}, h.limited(), "the next monitor goes on")
			require.Contains(t, fmt.Sprint(h.leader().View().Notes), "its own setting is read_binlog_speed_limit=50000")
			h.requireBounded(t)

			h.writing = false
			h.replaceMonitors()
			h.rest()
			require.Empty(t, h.limited(), "a monitor that never saw the operator's value restores it")
			require.Zero(t, h.servers[0].groupCommit().Count)
			h.offered(t, h.servers[0], "after the overload")
			require.Empty(t, h.leader().History())
		})
	}
}

func TestSpeedLimitEndsDespiteTheOverload(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(*hotRows){
		"a pause": func(h *hotRows) { h.command(h.leader(), monitor.Command{Action: monitor.ActPause}) },
		"the key is removed": func(h *hotRows) {
			h.limit = 0
			h.replaceMonitors()
			h.pass(settledIn(h.opt))
		},
		"all monitors stop": func(h *hotRows) {
			for _, m := range h.monitors {
				h.halt(m)
			}
		},
		"a monitor of another version starts": func(h *hotRows) {
			secondary := h.monitors[1-h.leader().index]
			h.version = "0.6.0"
			h.halt(secondary)
			h.pass(time.Second)
			h.start(secondary.index)
		},
		"the appliers hang": func(h *hotRows) { h.servers[1].held, h.servers[2].held = true, true },
		"a replica in maintenance acknowledges": func(h *hotRows) {
			h.command(h.leader(), monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "on"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := limitedCluster(t)
			event(h)
			h.pass(5 * time.Second)
			require.Empty(t, h.limited())
			require.Nil(t, h.w.failed)
		})
	}
}

func TestSpeedLimitIsGoneAfterAPromotion(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(*hotRows){
		"a switchover": func(h *hotRows) { h.command(h.leader(), monitor.Command{Action: monitor.ActSwitchover}) },
		"a crash":      func(h *hotRows) { h.crash(h.servers[0], false, time.Hour) },
		"a crash with the primary monitor": func(h *hotRows) {
			h.kill(h.leader(), false)
			h.crash(h.servers[0], false, time.Hour)
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := limitedCluster(t)
			event(h)
			for began := h.w.now; h.servers[1].readOnly && h.servers[2].readOnly; h.pass(100 * time.Millisecond) {
				require.Less(t, h.w.now-began, 15*time.Second, "no replica is promoted")
			}
			h.pass(time.Second)
			require.Empty(t, h.limited())
			h.rest()
			require.Nil(t, h.w.failed)
		})
	}
}

func TestReplicaThatDoesNotAcknowledgeHasNoSpeedLimit(t *testing.T) {
	t.Parallel()
	h := overloadedByHotRows(t, func(h *hotRows) { h.servers[2].semi.replica, h.servers[2].links[0].semi = false, false })
	require.Equal(t, []string{"s2"}, h.limited())
	h.requireBounded(t)
}

func TestRestartedReplicaIsNotHeldBack(t *testing.T) {
	t.Parallel()
	h := limitedCluster(t)
	h.crash(h.servers[2], false, 20*time.Second)
	h.pass(70 * time.Second)
	require.Equal(t, []string{"s2", "s3"}, h.limited())
	require.InDelta(t, h.servers[1].links[0].cursor, h.servers[2].links[0].cursor, hotClients)
	h.requireBounded(t)
}

func TestValueSetDuringASpeedLimitIsKept(t *testing.T) {
	t.Parallel()
	h := limitedCluster(t)
	h.servers[2].throttleSet["read_binlog_speed_limit"] = 9000
	h.pass(15 * time.Second)
	require.Less(t, h.servers[2].speedLimit(), uint64(9000), "the limit begins again")
	h.writing = false
	h.rest()
	require.EqualValues(t, 9000, h.servers[2].speedLimit())
}

// The replicas wait out a large event without any sign of reception, and no statement ends that wait.
func TestLargeEventUnderASpeedLimitIsNoFailure(t *testing.T) {
	t.Parallel()
	for _, takeover := range []bool{false, true} {
		h := limitedCluster(t)
		large := &write{c: h.cluster, from: h.monitors[0], sent: h.w.now, size: 40 << 20, bulk: bulk{sending: chunk}, direct: true}
		h.send(large, h.servers[0])
		if h.pass(3 * time.Second); takeover {
			h.replaceMonitors()
		}
		h.pass(35 * time.Second)
		require.False(t, large.acked)
		require.Contains(t, fmt.Sprint(h.leader().View().Faults), "under read_binlog_speed_limit")
		for _, m := range h.monitors {
			require.NotContains(t, fmt.Sprint(m.View().Faults), "kill -9")
		}
		h.pass(90 * time.Second)
		require.True(t, large.safe)
		require.False(t, h.ran(operation.Failover))
		require.Greater(t, h.backlog(), 200)
		require.Empty(t, h.limited(), "the next large event would stop all commits again")
	}
}
