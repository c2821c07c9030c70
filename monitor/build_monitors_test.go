package monitor_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
)

// TestMonitorsFindOneAnother runs with the grants of a monitor that only watches.
func TestMonitorsFindOneAnother(t *testing.T) {
	for name, options := range map[string]testdb.Options{"MariaDB": {}, "MySQL": {Version: testdb.MySQL}} {
		t.Run(name, func(t *testing.T) {
			server := testdb.NewCluster(t, 1, testdb.ClusterOptions{Server: options}).Primary()
			cfg := monitor.Config{
				User: testdb.MonitorUser, Password: testdb.MonitorPassword, Interval: 100 * time.Millisecond, Version: "1.2.3",
				Servers: []monitor.ServerConfig{{Name: "s1", Address: server.Addr()}},
			}
			named := func(name string) monitor.Config { c := cfg; c.Name = name; return c }
			passive := named("observer")
			passive.Passive = true
			observer, _ := run(t, passive)
			sees := func(holder monitor.HolderAbility, want ...string) {
				t.Helper()
				require.Eventually(suite.Safety(t), func() bool {
					v := observer.View()
					var got []string
					for _, p := range v.Monitors[1:] {
						got = append(got, p.Name+map[bool]string{true: "*"}[p.Primary])
					}
					return v.Tick > 0 && v.Holder == holder && slices.Equal(got, want)
				}, time.Minute, 10*time.Millisecond, "want %s %q", holder, want)
			}
			sees(monitor.HolderNone)

			other, err := server.Root().Conn(t.Context())
			require.NoError(t, err)
			defer other.Close()
			_, err = other.ExecContext(t.Context(), "DO GET_LOCK(?,0)", locks.DefaultServerLock)
			require.NoError(t, err)
			sees(monitor.HolderUnknown) // an untrusted account is no monitor

			require.NoError(t, server.Exec(t.Context(), "CREATE USER stranger IDENTIFIED BY 'pw'"))
			untrusted := named("untrusted")
			untrusted.User, untrusted.Password = "stranger", "pw"
			stranger, stopStranger := run(t, untrusted)
			require.Eventually(t, func() bool { return stranger.View().Servers[0].LockOwner != nil }, time.Minute, 10*time.Millisecond)
			watcher, _ := run(t, named("it's Zürich"))
			sees(monitor.HolderUnknown, "it's Zürich")
			stopStranger()

			_, err = other.ExecContext(t.Context(), "DO RELEASE_LOCK(?)", locks.DefaultServerLock)
			require.NoError(t, err)
			sees(monitor.HolderCannotFailOver, "it's Zürich*")
			require.Len(t, watcher.View().Monitors, 1, "a passive monitor takes no locks")

			able := named("daemon")
			able.Policy.AutoFailover, able.Policy.ReplicationUser, able.Policy.StateSchema = true, "repl", "-"
			_, stopDaemon := run(t, able)
			sees(monitor.HolderCanFailOver, "daemon*", "it's Zürich")
			require.Equal(t, "1.2.3", observer.View().Monitors[1].Version)

			require.NoError(t, watcher.Reconfigure(named("renamed")))
			sees(monitor.HolderCanFailOver, "daemon*", "renamed")
			require.NoError(t, watcher.Reconfigure(passive))
			stopDaemon()
			sees(monitor.HolderNone)
		})
	}
}

func run(t *testing.T, cfg monitor.Config) (m *monitor.Monitor, stop func()) {
	t.Helper()
	m, err := monitor.New(cfg)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		require.NoError(t, <-done)
	})
	t.Cleanup(stop)
	return m, stop
}
