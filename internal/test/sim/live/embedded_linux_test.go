package live

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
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

// lead starts a monitor and waits until it is the primary monitor.
func (c *tunnel) lead(options ...monitor.Option) running {
	clock := virtualClock{booted: time.Now().Add(-time.Hour), wake: make(chan struct{}, 1)}
	c.run(c.cfg, append(options, monitor.WithClock(clock), monitor.WithDialer(c.dial))...)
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

		id = switchTo("s3")
		go m.stop()
		r, err = m.WaitOperation(t.Context(), id)
		require.NotEqual(t, operation.Done, r.Outcome)
		require.ErrorContains(t, err, "switchover "+id+" ended as "+r.Outcome)
		_, err = m.WaitPrimary(t.Context())
		require.ErrorIs(t, err, monitor.ErrStopped)
	})
}
