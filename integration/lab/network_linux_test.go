package main

import (
	"context"
	"net"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// listenAt listens at a host and accepts whatever comes.
func listenAt(t *testing.T, h *host) string {
	t.Helper()
	type result struct {
		l   net.Listener
		err error
	}
	done := make(chan result)
	go func() {
		runtime.LockOSThread() // and never unlocked
		if err := unix.Setns(int(h.file.Fd()), unix.CLONE_NEWNET); err != nil {
			done <- result{nil, err}
			return
		}
		l, err := net.Listen("tcp", h.address+":7000")
		done <- result{l, err}
	}()
	r := <-done
	require.NoError(t, r.err)
	t.Cleanup(func() { require.NoError(t, r.l.Close()) })
	return r.l.Addr().String()
}

// TestNetwork has the network do what its faults promise.
func TestNetwork(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	if lack := networkLack(); lack != "" {
		require.Empty(t, os.Getenv("CI"), lack)
		t.Skip(lack)
	}
	ctx := t.Context()
	n, err := newNetwork(ctx)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.close()) })
	a, err := n.host(ctx, "a", false)
	require.NoError(t, err)
	b, err := n.host(ctx, "b", true)
	require.NoError(t, err)
	addr := listenAt(t, b)
	dial := func(within time.Duration) error {
		bounded, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		conn, err := a.dial(bounded, "tcp", addr)
		if err == nil {
			require.NoError(t, conn.Close())
		}
		return err
	}
	const patience, short = time.Minute, 500 * time.Millisecond
	works := func() { t.Helper(); require.NoError(t, dial(patience)) }
	dropped := func() {
		t.Helper()
		err := dial(short)
		var timeout net.Error
		require.ErrorAs(t, err, &timeout)
		require.True(t, timeout.Timeout(), "%v", err)
	}
	works()

	require.NoError(t, n.part(ctx, group{a}, group{b}))
	dropped()
	require.NoError(t, n.heal(ctx))
	works()
	require.NoError(t, n.cut(ctx, n.group("b"), n.group("a"))) // the answer is lost
	dropped()
	require.NoError(t, n.heal(ctx))
	works()

	require.NoError(t, n.refuse(ctx, b))
	require.ErrorIs(t, dial(patience), syscall.ECONNREFUSED)
	require.NoError(t, n.accept(ctx, b))
	works()

	require.NoError(t, n.unplug(ctx, b))
	require.Error(t, dial(short))
	require.NoError(t, n.plug(ctx, b))
	works()

	n.wires[0].set(100*time.Millisecond, 0, 1)
	began := time.Now()
	works()
	require.GreaterOrEqual(t, time.Since(began), 200*time.Millisecond, "there and back")
	n.wires[0].set(0, 1, 1)
	dropped()
	n.wires[0].set(0, 0, 1)
	works()
}

// TestNames gives the programs at a host an /etc/hosts of their own, which can change.
func TestNames(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	if lack := networkLack(); lack != "" {
		require.Empty(t, os.Getenv("CI"), lack)
		t.Skip(lack)
	}
	ctx := t.Context()
	n, err := newNetwork(ctx)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.close()) })
	h, err := n.host(ctx, "a", false)
	require.NoError(t, err)
	require.NoError(t, n.names(map[string]string{"s1.lab": h.address}))
	read := func() string {
		out, err := runAt(ctx, h, "cat", "/etc/hosts")
		require.NoError(t, err)
		return out
	}
	require.Contains(t, read(), h.address+" s1.lab\n")
	require.NoError(t, n.setNames(nil))
	require.NotContains(t, read(), "s1.lab")
}

func runAt(ctx context.Context, h *host, args ...string) (string, error) {
	argv := append(h.prefix(), args...)
	out, err := exec.CommandContext(ctx, argv[0], argv[1:]...).Output()
	return string(out), err
}
