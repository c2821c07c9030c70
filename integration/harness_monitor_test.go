// Helpers that configure and start monitors.

package integration

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// The timing of tests. A monitor that gets no answer within half the timeout abandons its operation, so the
// timeout has to outlast the pauses of a busy machine. Every monitor needs two timeouts to settle.
const (
	fastInterval = 200 * time.Millisecond
	fastTimeout  = 3 * time.Second
)

// configOf describes a test cluster for a monitor. For a prepared cluster it has the keys that lockstepctl init has
// written, except for the timing. On any other cluster the monitor only watches, unless a change says otherwise.
func configOf(c *testdb.Cluster, change ...func(*monitor.Config)) monitor.Config {
	cfg := monitor.Config{Cluster: "test", User: testdb.MonitorUser, Password: testdb.MonitorPassword}
	stored, _ := initConfigs.Load(c.Primary())
	if written, ok := stored.(monitor.Config); ok {
		cfg = written
	}
	cfg.Interval, cfg.Timeout, cfg.WaitTimeoutFloor, cfg.Servers = fastInterval, fastTimeout, time.Second, nil
	for i, s := range c.Servers {
		cfg.Servers = append(cfg.Servers, monitor.ServerConfig{Name: fmt.Sprintf("s%d", i+1), Address: s.Addr()})
	}
	for _, f := range change {
		f(&cfg)
	}
	return cfg
}

// running is a monitor that runs until the test ends or stop is called.
type running struct {
	*monitor.Monitor
	stop func()
}

func start(t testing.TB, cfg monitor.Config, opts ...monitor.Option) running {
	t.Helper()
	log := zerolog.New(zerolog.NewTestWriter(t)).With().Str("monitor", cfg.Name).Logger()
	m, err := monitor.New(cfg, append(opts, monitor.WithLogger(log))...)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	var stopped bool
	stop := func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		require.NoError(t, <-done)
	}
	t.Cleanup(stop)
	return running{m, stop}
}

// leader starts a monitor and waits until it may act.
func leader(t testing.TB, cfg monitor.Config) running {
	t.Helper()
	m := start(t, cfg)
	until(t, m, 10*time.Second, "settles", settled)
	return m
}

// patient starts a monitor and waits until it may act.
func patient(t testing.TB, cfg monitor.Config) running {
	t.Helper()
	m := start(t, cfg)
	until(t, m, 40*time.Second, "settles", settled)
	return m
}

func named(name string) func(*monitor.Config) {
	return func(cfg *monitor.Config) { cfg.Name = name }
}

// at sets the timing; zero values are the defaults.
func at(interval, timeout time.Duration) func(*monitor.Config) {
	return func(c *monitor.Config) {
		c.Interval, c.Timeout, c.WaitTimeoutFloor = interval, timeout, 0
		c.Policy.FailoverBlock = -1
	}
}

// slower halves the rate of probes, which leaves more of the processor to the servers.
func slower(cfg *monitor.Config) { cfg.Interval, cfg.Timeout = 2*fastInterval, fastTimeout }

func quorum(m election.Mode) func(*monitor.Config) {
	return func(c *monitor.Config) { c.Quorum = m }
}

// policy changes the policy that a configuration has so far.
func policy(change func(*operation.Policy)) func(*monitor.Config) {
	return func(c *monitor.Config) { change(&c.Policy) }
}

// operating lets the monitor of an unprepared cluster fail over and rejoin by itself. It replaces the whole policy.
func operating(c *monitor.Config) {
	c.Policy = operation.Policy{ReplicationUser: testdb.ReplUser, ReplicationPassword: testdb.ReplPassword,
		AutoFailover: true, AutoRejoin: true}
}

// asInit gives the monitor of an unprepared cluster the policy and quorum that lockstepctl init writes.
func asInit(t testing.TB) func(*monitor.Config) {
	return func(cfg *monitor.Config) {
		loaded, err := wiring.Config(initConfig(t, cfg.Servers), "test")
		require.NoError(t, err)
		cfg.Policy, cfg.Quorum = loaded.Policy, loaded.Quorum
	}
}

// byHand lets a monitor do what a person asks for, and nothing by itself.
func byHand(c *monitor.Config) {
	p := &c.Policy
	p.ReplicationUser, p.ReplicationPassword = testdb.ReplUser, testdb.ReplPassword
	p.AutoFailover, p.AutoRejoin, p.AutoFlashback, p.EnforceReadOnly, p.EnforceWritable = false, false, false, false, false
	p.SilentPrimaryDelay, p.AutoAckAfter = 0, 0
}

// watchOnly makes a monitor change nothing on the servers, and end no connection.
func watchOnly(cfg *monitor.Config) { cfg.Policy = operation.Policy{} }

// noRejoin leaves a server that does not replicate to the operator.
func noRejoin(cfg *monitor.Config) { cfg.Policy.AutoRejoin, cfg.Policy.AutoFlashback = false, false }

// noRevocation makes a monitor wait for the locks of a silent primary to expire.
func noRevocation(cfg *monitor.Config) { cfg.Policy.SilentPrimaryDelay = 0 }

// noWriteProbe makes a monitor keep a primary whose commits hang.
func noWriteProbe(cfg *monitor.Config) { cfg.Policy.WriteProbe = "" }

// trusted takes refused connections as proof of death, so that asynchronous servers
// are failed over from at once.
func trusted(p *operation.Policy) { p.TrustEvidence = true }

// lateFailover keeps the locks of a lost primary valid for longer than a test runs, so that a
// server has all the time it needs to restart.
func lateFailover(cfg *monitor.Config) { cfg.WaitTimeoutFloor = 10 * time.Minute }

func reopening(c *monitor.Config) { c.Policy.EnforceWritable = true }

// cloning lets a monitor clone servers.
func cloning(c *monitor.Config) {
	operating(c)
	c.Interval, c.Timeout = time.Second, 3*time.Second // a clone keeps the disk busy
	c.Policy.KeepConnections = []string{testdb.RootUser}
	c.Policy.RebuildUser, c.Policy.RebuildPassword = backupUser, backupPassword
}
