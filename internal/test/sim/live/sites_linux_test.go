package live

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/seam"
	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/test/memnet"
	"github.com/lockstep-ha/lockstep/internal/test/sim"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

const (
	roundTrip      = 40 * time.Millisecond
	localRoundTrip = 100 * time.Microsecond
	interval       = time.Second
	deadDelay      = interval / 2
)

// sites is a cluster in virtual time. Site i has server si and monitor mi; s1 is the primary and m1 the primary monitor.
type sites struct {
	cluster
	network memnet.Network
	trace   trace
}

// newSites replaces the dialer of the process, so its test cannot be parallel.
func newSites(t *testing.T) *sites {
	s, original := &sites{}, allowance.DialContext
	allowance.DialContext = s.dialer("m")
	t.Cleanup(func() {
		time.Sleep(time.Minute) // for the data in flight
		allowance.DialContext = original
	})
	s.cluster = cluster{Live: sim.NewDistant(t, 3, roundTrip, s.network.Listen), t: t}
	for i := range s.Servers {
		s.startIn(i + 1)
		s.together()
	}
	return s
}

// startIn runs a monitor with the settings that init writes, and with ports that drain at once.
func (s *sites) startIn(site int) {
	cfg := monitor.Config{
		Cluster: "sim", Name: fmt.Sprint("m", site), User: "monitor", Interval: interval, Timeout: 2 * time.Second,
		Policy: operation.Policy{
			ReplicationUser: "repl", ReplicationPassword: "secret", WriteProbe: "lockstep.heartbeat", DeadPrimaryDelay: deadDelay,
			AutoFailover: true, AutoRejoin: true, EnforceReadOnly: true, EnforceWritable: true,
		},
	}
	for i, server := range s.Servers {
		cfg.Servers = append(cfg.Servers, monitor.ServerConfig{
			Name: fmt.Sprint("s", i+1), Address: fmt.Sprintf("127.0.1.%d:%d", site, server.Port()), PrivateAddress: server.Addr(),
		})
	}
	log := zerolog.New(io.Discard).Level(zerolog.InfoLevel).Hook(zerolog.HookFunc(func(_ *zerolog.Event, _ zerolog.Level, message string) {
		s.trace.add(cfg.Name, "-- "+message)
	}))
	clock := virtualClock{booted: time.Now().Add(-time.Hour), wake: make(chan struct{}, 1)}
	standIns := seam.StandIns{Clock: clock, Rand: rand.New(rand.NewPCG(1, uint64(site)))}
	s.run(cfg, monitor.WithLogger(log), seam.Option[monitor.Monitor](standIns))
	m := s.monitors[site-1]
	m.Attach(func() monitor.Traffic {
		if d := m.View().Drain; d != nil && d.Holds(d.Server) {
			return monitor.Traffic{Drained: d.Server}
		}
		return monitor.Traffic{}
	})
}

// dialer takes the caller's site from the last byte of the IP address, and the server from the port.
func (s *sites) dialer(caller string) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, _, address string) (net.Conn, error) {
		at := netip.MustParseAddrPort(address)
		from := int(at.Addr().As4()[3])
		to := 1 + slices.IndexFunc(s.Servers, func(f *fakedb.Server) bool { return f.Port() == int(at.Port()) })
		distance := roundTrip
		if from == to {
			distance = localRoundTrip
		}
		name := fmt.Sprintf("%s%d>s%d #%d", caller, from, to, s.trace.connections.Add(1))
		s.trace.add(name, "connect")
		conn, err := s.network.Dial(ctx, at, distance)
		if err != nil {
			return nil, err
		}
		return tracedConn{conn, &s.trace, name}, nil
	}
}

func withVirtualClock() monitor.Option {
	return seam.Option[monitor.Monitor](seam.StandIns{Clock: newVirtualClock()})
}

// virtualClock is a seam.Clock that uses only package time.
type virtualClock struct {
	booted time.Time
	wake   chan struct{}
}

func (c virtualClock) Now() time.Duration { return time.Since(c.booted) }

func (virtualClock) Wall() time.Time { return time.Now().UTC() }

func (c virtualClock) Wake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c virtualClock) Sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-c.wake:
	case <-ctx.Done():
	}
	time.Sleep(time.Microsecond) // as on a real clock, a tick is later than its cause
}
