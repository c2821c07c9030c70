package live

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/test/memnet"
	"github.com/lockstep-ha/lockstep/internal/test/sim"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// tunnel is a cluster in virtual time that a monitor can reach only with its dialer.
type tunnel struct {
	cluster
	network memnet.Network
	cfg     monitor.Config
}

// inTunnel replaces the dialer of the process, so its test cannot be parallel.
func inTunnel(t *testing.T, test func(*testing.T, *tunnel)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c, original := &tunnel{}, allowance.DialContext
		allowance.DialContext = func(_ context.Context, _, address string) (net.Conn, error) {
			t.Errorf("a connection to %s bypasses the dialer", address)
			return nil, errors.ErrUnsupported
		}
		t.Cleanup(func() {
			time.Sleep(time.Minute) // for the data in flight
			allowance.DialContext = original
		})
		c.cluster = cluster{Live: sim.NewDistant(t, 3, localRoundTrip, c.network.Listen), t: t}
		c.cfg = monitor.Config{Cluster: "sim", Name: "m", User: "monitor", Interval: time.Second, Timeout: 2 * time.Second,
			Policy: operation.Policy{ReplicationUser: "repl", ReplicationPassword: "secret", AutoFailover: true, EnforceReadOnly: true}}
		for i, s := range c.Servers {
			c.cfg.Servers = append(c.cfg.Servers, monitor.ServerConfig{Name: fmt.Sprint("s", i+1), Address: s.Addr()})
		}
		test(t, c)
	})
}

// dial returns neither a socket nor a system error, as an SSH client does.
func (c *tunnel) dial(ctx context.Context, _, address string) (net.Conn, error) {
	conn, err := c.network.Dial(ctx, netip.MustParseAddrPort(address), localRoundTrip)
	if err != nil {
		return nil, errors.New("tunnel: connect failed")
	}
	return struct{ net.Conn }{conn}, nil
}

func newVirtualClock() virtualClock {
	return virtualClock{booted: time.Now().Add(-time.Hour), wake: make(chan struct{}, 1)}
}

// lead starts a monitor and waits until it is the primary monitor.
func (c *tunnel) lead(options ...monitor.Option) running {
	c.run(c.cfg, append(options, withVirtualClock(), monitor.WithDialer(c.dial))...)
	m := c.monitors[len(c.monitors)-1]
	p, err := m.WaitPrimary(c.t.Context())
	require.NoError(c.t, err)
	require.Equal(c.t, "s1", p.Name)
	c.until("the monitor settles", func() bool { role, _ := m.Role(); return role == election.Primary })
	return m
}

// stalledLog takes nothing until release is closed.
type stalledLog struct {
	release chan struct{}
	text    strings.Builder
}

func (l *stalledLog) Write(p []byte) (int, error) {
	<-l.release
	return l.text.Write(p)
}

func TestFailoverThroughADialerWithABlockedLog(t *testing.T) {
	inTunnel(t, func(t *testing.T, c *tunnel) {
		log := &stalledLog{release: make(chan struct{})}
		m := c.lead(monitor.WithSlog(slog.New(slog.NewTextHandler(log, nil))))
		require.NoError(t, m.Reconfigure(c.cfg))
		c.Crash(0)
		c.away = "s1"
		require.NotEqual(t, "s1", c.together())
		close(log.release)
		m.stop()
		require.Regexp(t, `(?s)^time=\S+ level=INFO .* cluster=sim .*kind=failover.*event=monitor_stopped\n$`, log.text.String())
	})
}

func TestWaitOperation(t *testing.T) {
	inTunnel(t, func(t *testing.T, c *tunnel) {
		m := c.lead()
		switchTo := func(server string) string {
			c.together()
			reply, err := m.Command(t.Context(), monitor.Command{Action: monitor.ActSwitchover, Server: server})
			require.NoError(t, err)
			return reply.ID
		}
		_, err := m.WaitOperation(t.Context(), "unknown")
		require.ErrorIs(t, err, monitor.ErrInvalid)

		id := switchTo("s2")
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		r, err := m.WaitOperation(cancelled, id)
		require.ErrorIs(t, err, context.Canceled)
		require.Equal(t, operation.Running, r.Outcome)
		r, err = m.WaitOperation(t.Context(), id)
		require.NoError(t, err)
		require.Equal(t, operation.Done, r.Outcome)
		require.WithinDuration(t, *r.EndedAt, time.Now(), 100*time.Millisecond)
		p, err := m.WaitPrimary(t.Context())
		require.NoError(t, err)
		require.Equal(t, "s2", p.Name)
		for _, own := range []operation.Record{r, m.Operations()[0], m.History()[0]} {
			own.Steps[0].Name = "edited"
		}
		for _, other := range []operation.Record{m.Operations()[0], m.History()[0]} {
			require.NotEqual(t, "edited", other.Steps[0].Name)
		}

		id = switchTo("s3")
		go m.stop()
		r, err = m.WaitOperation(t.Context(), id)
		require.NotEqual(t, operation.Done, r.Outcome)
		require.ErrorContains(t, err, "switchover "+id+" ended as "+r.Outcome)
		_, err = m.WaitPrimary(t.Context())
		require.ErrorIs(t, err, monitor.ErrStopped)
	})
}

func TestWatchEndsWithRunAndWithoutAPrimary(t *testing.T) {
	inTunnel(t, func(t *testing.T, c *tunnel) {
		m, err := monitor.New(c.cfg, withVirtualClock(), monitor.WithDialer(c.dial))
		require.NoError(t, err)
		ctx, stop := context.WithCancel(t.Context())
		var last [3]monitor.View
		var wg sync.WaitGroup
		wg.Go(func() { err = m.Run(ctx) })
		wg.Go(func() { m.Watch(ctx, func(v monitor.View) { last[0] = v }) })
		wg.Go(func() { m.Watch(context.Background(), func(v monitor.View) { last[1] = v }) })

		brief, cancel := context.WithTimeout(ctx, 20*time.Second)
		defer cancel()
		m.Watch(brief, func(v monitor.View) { last[2] = v })
		require.Equal(t, election.Primary, last[2].Monitor.Role, "a context of its own ends only the Watch")
		require.NotNil(t, last[2].Primary)

		stop()
		wg.Wait()
		require.NoError(t, err)
		m.Watch(context.Background(), func(v monitor.View) { last[2] = v })
		for _, v := range last {
			require.Nil(t, v.Primary)
			require.False(t, v.Monitor.Primary)
			require.Equal(t, election.Secondary, v.Monitor.Role)
		}
	})
}

func TestWaitPrimarySaysThatThePasswordIsWrong(t *testing.T) {
	inTunnel(t, func(t *testing.T, c *tunnel) {
		const packet = "\xff\x15\x04#28000Access denied for user 'monitor'@'app' (using password: YES)"
		deny := func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go func() {
				_, _ = server.Write(append([]byte{byte(len(packet)), 0, 0, 0}, packet...))
				_ = server.Close()
			}()
			return client, nil
		}
		var log strings.Builder
		c.cfg.Password = "not-the-password"
		c.run(c.cfg, withVirtualClock(), monitor.WithDialer(deny),
			monitor.WithSlog(slog.New(slog.NewTextHandler(&log, nil))))
		m := c.monitors[0]
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		_, err := m.WaitPrimary(ctx)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Regexp(t, "denies the monitor's login.*Access denied for user 'monitor'", err.Error())
		t.Log(err)

		time.AfterFunc(time.Second, m.stop)
		_, err = m.WaitPrimary(t.Context())
		require.ErrorIs(t, err, monitor.ErrStopped)
		require.ErrorContains(t, err, "Access denied")
		require.Regexp(t, "level=WARN .*Access denied", log.String())
		require.NotContains(t, log.String()+err.Error(), c.cfg.Password)
	})
}
