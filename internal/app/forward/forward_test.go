package forward

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/fdbudget"
	"github.com/lockstep-ha/lockstep/internal/util/proxyproto"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/monitor"
)

func frame(sequence byte, payload string) packet {
	return append(packet{byte(len(payload)), 0, 0, sequence}, payload...)
}

// rig is a forwarder in virtual time. Its servers greet with their name, accept any login, then echo.
type rig struct {
	*Forwarder
	t            *testing.T
	down, frozen string
	// full refuses logins, and blocked sends an error in place of its greeting.
	full, blocked string
	skew          atomic.Int64
	dials         atomic.Int64
	received      atomic.Int64
	// host is the last byte of the address of new clients.
	host byte
}

func virtual(t *testing.T, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r, began := &rig{Forwarder: New("main", fdbudget.New(1024), zerolog.Nop()), t: t}, time.Now()
		r.now = func() time.Duration { return time.Since(began) + time.Duration(r.skew.Load()) }
		r.dial = r.serve
		r.Configure(Settings{Site: "a", Hold: 15 * time.Second, Timeout: 3 * time.Second, MaxConnections: 100,
			LogIn: func(context.Context, string) (HandshakeLimits, error) { return defaultLimits, nil }})
		defer r.Close()
		test(t, r)
		r.Close()
		require.True(t, r.budget.Acquire(r.budget.Shares().Forwarded), "every descriptor was returned")
	})
}

func (r *rig) serve(_ context.Context, _, address string) (net.Conn, error) {
	r.dials.Add(1)
	near, far := net.Pipe()
	switch address {
	case r.down:
		return nil, syscall.ECONNREFUSED
	case r.frozen:
		return near, nil
	}
	go func() {
		defer far.Close()
		if address == r.blocked {
			_, _ = far.Write(errorPacket(1129, "blocked"))
			return
		}
		_, _ = far.Write(frame(0, address))
		_, _ = readPacket(far)
		if address == r.full {
			_, _ = far.Write(errorPacket(sqlcode.ConCount, "full"))
			return
		}
		_, _ = far.Write(frame(2, "\x00"))
		n, _ := io.Copy(far, far)
		r.received.Add(n)
	}()
	return near, nil
}

func (r *rig) see(changes ...change) { r.update(func() monitor.View { return view(changes...) }) }

// remote is a pipe with a client's address.
type remote struct {
	net.Conn
	address net.Addr
}

func (c remote) RemoteAddr() net.Addr { return c.address }

func (r *rig) open(port Port) net.Conn {
	near, far := net.Pipe()
	go r.Handle(remote{far, &net.TCPAddr{IP: net.IPv4(192, 0, 2, r.host)}}, port)
	synctest.Wait()
	return near
}

func (r *rig) read(c net.Conn) string {
	p, err := readPacket(c)
	require.NoError(r.t, err)
	return string(p[headerSize:])
}

func (r *rig) send(c net.Conn, payload string) {
	_, err := c.Write(frame(1, payload))
	require.NoError(r.t, err)
}

func (r *rig) logIn(port Port, server string) net.Conn {
	c := r.open(port)
	require.Equal(r.t, server, r.read(c))
	r.send(c, "\x00\x02")
	require.Equal(r.t, "\x00", r.read(c))
	return c
}

func (r *rig) requireClosed(c net.Conn) {
	_, err := readPacket(c)
	require.ErrorIs(r.t, err, io.EOF)
	synctest.Wait()
}

func TestHold(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.see(unpublished)
		require.NoError(t, r.open(Write).Close())
		synctest.Wait()
		require.Zero(t, r.stats[Write].open.Load(), "a client that gave up is not held")

		refusal := r.read(r.open(Write))
		require.Equal(t, 15*time.Second, r.now())
		require.Contains(t, refusal, "no primary: no monitor publishes a primary")
		require.NotContains(t, refusal, "admin")

		time.AfterFunc(4*time.Second, func() { r.see(promoted) })
		r.logIn(Write, "s2")
		require.Equal(t, 19*time.Second, r.now())
	})
}

func TestLeaseEndCutsWithoutANewView(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.see()
		r.requireClosed(r.logIn(Write, "s1"))
		require.Equal(t, lease, r.now())
		require.EqualValues(t, 1, r.stats[Write].cut.Load())
	})
}

func TestNothingPassesAfterAFreeze(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.see()
		c := r.logIn(Write, "s1")
		r.skew.Store(int64(lease)) // the clock has moved and no timer has fired
		r.send(c, "INSERT")
		r.requireClosed(c)
		require.Zero(t, r.received.Load())
	})
}

func TestHandoverPauses(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.see()
		c := r.logIn(Write, "s1")
		r.see(restarting)
		r.send(c, "first")
		time.AfterFunc(10*time.Second, func() { r.see() })
		require.Equal(t, "first", r.read(c))
		require.Equal(t, 10*time.Second, r.now())

		r.see(unpublished)
		r.send(c, "second")
		r.see(promoted)
		r.requireClosed(c)
		require.Len(t, frame(1, "first"), int(r.received.Load()))
	})
}

func TestFailedServersAreSkipped(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.down, r.frozen = "s2", "s3"
		r.see()
		r.logIn(Read, "s1")
		require.Equal(t, 3*time.Second, r.now())
	})
}

func TestFrozenServerGetsFewConnections(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.frozen = "s1"
		r.see()
		for range 100 {
			r.open(Write)
		}
		time.Sleep(time.Minute)
		require.EqualValues(t, maxUngreeted, r.dials.Load())
	})
}

func TestConnectionLimits(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.see()
		for range 100 {
			r.logIn(Write, "s1")
		}
		refusal := r.read(r.open(Write))
		require.EqualValues(t, 1040, binary.LittleEndian.Uint16([]byte(refusal[1:])))
		require.Contains(t, refusal, "raise max_client_connections")
		r.logIn(Read, "s2")
		r.budget.Resize(1, 200)
		require.Contains(t, r.read(r.open(Read)), "raise the open-file limit")
	})
}

func TestSilentClientIsDroppedBeforeTheServerCountsIt(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.see()
		c := r.open(Write)
		r.read(c)
		r.requireClosed(c)
		require.Equal(t, 7500*time.Millisecond, r.now())
	})
}

func TestBulkData(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.see()
		c := r.logIn(Write, "s1")
		for _, size := range []int{smallBuffer, 1, smallBuffer + largeBuffer, 1 << 20} {
			want, got := bytes.Repeat([]byte("0123456"), size)[:size], make([]byte, size)
			go func() { _, _ = c.Write(want) }()
			_, err := io.ReadFull(c, got)
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
	})
}

func TestProxyHeader(t *testing.T) {
	header := func(client, listener string) string {
		at := func(s string) net.Addr { return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(s)) }
		return string(proxyproto.Header(at(client), at(listener)))
	}
	require.Equal(t, "PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n", header("[::ffff:192.0.2.1]:1", "[::ffff:192.0.2.2]:2"))
	require.Equal(t, "PROXY TCP6 fe80::1 fe80::2 1 2\r\n", header("[fe80::1%eth0]:1", "[fe80::2%eth0]:2"))

	_, err := readPacket(bytes.NewBufferString(header("192.0.2.1:1", "192.0.2.2:2")))
	require.ErrorIs(t, err, errNotMySQL, "a client's own header is not passed on")
}
