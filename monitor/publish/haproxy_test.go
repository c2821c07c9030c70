package publish

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor"
)

// hello serves a line that tells who it is, and then holds the connection.
func hello(t *testing.T, name string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				_, _ = io.WriteString(c, name+"\n")
				_, _ = io.Copy(io.Discard, c)
				_ = c.Close()
			}()
		}
	}()
	return l.Addr().String()
}

// haproxy prepares the real program.
func haproxy(t *testing.T, args ...string) (start func() (stop func()), socket, port string) {
	t.Helper()
	path := testdb.Program(t, "haproxy", "haproxy")
	dir := t.TempDir()
	socket, config, port := filepath.Join(dir, "s"), filepath.Join(dir, "haproxy.cfg"), freePort(t)
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, `
global
  stats socket %s mode 600 level admin
defaults
  mode tcp
  timeout connect 1s
  timeout client 60s
  timeout server 60s
frontend in
  bind 127.0.0.1:%s
  default_backend writer
backend writer
  server primary 127.0.0.1:1 disabled
`, socket, port), 0o600))
	return func() (stop func()) {
		cmd := exec.Command(path, append(args, "-db", "-f", config)...)
		require.NoError(t, cmd.Start())
		return func() { _ = cmd.Process.Signal(syscall.SIGTERM); _ = cmd.Wait() } // a background job inherits an ignored SIGINT
	}, socket, port
}

// greeting returns who answers at a port, "" for nobody, and the connection.
func greeting(t testing.TB, port string) (string, net.Conn) {
	t.Helper()
	c, err := net.Dial("tcp", "127.0.0.1:"+port)
	if err != nil {
		return "", nil
	}
	require.NoError(t, c.SetReadDeadline(time.Now().Add(time.Minute)))
	line, _ := bufio.NewReader(c).ReadString('\n')
	return line, c
}

func TestHAProxy(t *testing.T) {
	start, socket, port := haproxy(t)
	stop := start()
	defer func() { stop() }()
	one, two := hello(t, "one"), hello(t, "two")
	becomes := func(want string) {
		t.Helper()
		suite.Eventually(suite.Safety(t), func(t testing.TB) bool {
			got, c := greeting(t, port)
			if c != nil {
				_ = c.Close()
			}
			return got == want
		}, time.Minute, 20*time.Millisecond)
	}
	src := newChanging(leader("m1"))
	src.view.Monitor.Timing.IntervalMS = 100
	src.view.Primary.Address = one
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		Drive(ctx, src, &HAProxy{Socket: "unix:" + socket, Server: "writer/primary"}, zerolog.Nop(), NewCounters())
	}()
	becomes("one\n")
	got, session := greeting(t, port)
	require.Equal(t, "one\n", got)
	defer func() { _ = session.Close() }()

	// Another primary: the sessions with the former one are cut.
	src.set(func(v *monitor.View) { v.Primary = &monitor.Endpoint{Name: "s2", Address: two} })
	becomes("two\n")
	require.NoError(t, session.SetReadDeadline(time.Now().Add(time.Minute)))
	_, err := session.Read(make([]byte, 1))
	require.ErrorIs(suite.Safety(t), err, io.EOF)
	src.set(func(v *monitor.View) { v.Primary = nil })
	becomes("")
	src.set(func(v *monitor.View) { v.Primary = &monitor.Endpoint{Name: "s1", Address: one} })
	becomes("one\n")

	// A reload of HAProxy loses what was set.
	stop()
	stop = start()
	becomes("one\n")
	cancel()
	<-done
	becomes("")
	_, err = (&HAProxy{Socket: "unix:" + socket, Server: "writer/other"}).Lead(t.Context(), one)
	require.ErrorContains(t, err, "HAProxy has no server writer/other")
	_, err = (&HAProxy{Socket: "unix:" + socket, Server: "writer/primary"}).Lead(t.Context(), "unix:/run/mysqld.sock")
	require.ErrorContains(t, err, "no address that HAProxy could use")
	_, err = (&HAProxy{Socket: "127.0.0.1:" + freePort(t), Server: "writer/primary"}).Lead(t.Context(), one)
	require.ErrorContains(t, err, "connection refused")
}

// TestHAProxyNames: servers are listed by name, and the DNS fails, or is slow.
func TestHAProxyNames(t *testing.T) {
	start, socket, port := haproxy(t)
	defer start()()
	_, one, err := net.SplitHostPort(hello(t, "one"))
	require.NoError(t, err)
	_, two, err := net.SplitHostPort(hello(t, "two"))
	require.NoError(t, err)
	type lookup struct {
		addrs []string
		err   error
	}
	var dns atomic.Pointer[lookup]
	dns.Store(&lookup{addrs: []string{"127.0.0.1"}})
	hang := make(chan struct{})
	names := &dialer.Resolver{LookupHost: func(_ context.Context, host string) ([]string, error) {
		if host == "db2" {
			<-hang
			return []string{"127.0.0.1"}, nil
		}
		l := dns.Load()
		return l.addrs, l.err
	}}
	h := &HAProxy{Socket: "unix:" + socket, Server: "writer/primary", names: names}
	require.Eventually(t, func() bool { _, err := h.Lead(t.Context(), "db1:"+one); return err == nil }, time.Minute, 20*time.Millisecond)
	got, session := greeting(t, port)
	require.Equal(t, "one\n", got)
	defer func() { _ = session.Close() }()

	stays := func() {
		t.Helper()
		changed, err := h.Lead(t.Context(), "db1:"+one)
		require.NoError(t, err)
		require.False(t, changed, "that would have ended all sessions")
	}
	dns.Store(&lookup{err: errors.New("server misbehaving")})
	stays()
	dns.Store(&lookup{addrs: []string{"127.0.0.2", "127.0.0.1"}})
	stays()

	_, err = h.Lead(t.Context(), "db2:"+two)
	require.ErrorContains(t, err, "lookup db2: no name server has answered yet")
	got, _ = greeting(t, port)
	require.Empty(suite.Safety(t), got, "nobody is led to the former primary")
	close(hang)
	require.Eventually(t, func() bool { _, err := h.Lead(t.Context(), "db2:"+two); return err == nil }, time.Minute, 20*time.Millisecond)
	got, _ = greeting(t, port)
	require.Equal(suite.Safety(t), "two\n", got)
}

func TestHAProxyReload(t *testing.T) {
	master := filepath.Join(t.TempDir(), "m")
	start, socket, port := haproxy(t, "-W", "-S", master)
	defer start()()
	h := &HAProxy{Socket: "unix:" + socket, Server: "writer/primary", MasterSocket: "unix:" + master}
	cli := haproxyCLI{socket: h.MasterSocket}
	lead := func(address string) {
		t.Helper()
		require.Eventually(t, func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), proxyTime)
			defer cancel()
			changed, err := h.Lead(ctx, address)
			return !changed && err == nil
		}, time.Minute, 20*time.Millisecond)
	}
	hasOldWorker := func() bool {
		text, _ := cli.ask(t.Context(), "show proc")
		return strings.Contains(text, "# old workers")
	}
	one := hello(t, "one")
	for _, next := range []string{hello(t, "two"), ""} {
		lead(one)
		got, session := greeting(t, port)
		require.Equal(t, "one\n", got)
		read := func(wait time.Duration) error {
			require.NoError(t, session.SetReadDeadline(time.Now().Add(wait)))
			_, err := session.Read(make([]byte, 1))
			return err
		}
		_, _ = cli.ask(t.Context(), "reload") // the master closes the connection
		require.Eventually(t, hasOldWorker, time.Minute, 20*time.Millisecond)
		lead(one)
		require.ErrorIs(t, read(200*time.Millisecond), os.ErrDeadlineExceeded, "a reload alone closes no session")
		lead(next)
		require.ErrorIs(suite.Safety(t), read(time.Minute), io.EOF)
		require.NoError(t, session.Close())
		require.Eventually(t, func() bool { return !hasOldWorker() }, time.Minute, 20*time.Millisecond)
	}
	h.MasterSocket = h.Socket
	_, err := h.Lead(t.Context(), one)
	require.ErrorContains(t, err, "is not HAProxy's master socket")
}
