package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// safeBuffer collects the log of a daemon.
type safeBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *safeBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *safeBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

// TestServe runs the daemon as systemd does: it says when it is ready, feeds the
// watchdog, reads its configuration again at SIGHUP, and says that it stops.
func TestServe(t *testing.T) {
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{})
	dir := t.TempDir()
	socket := filepath.Join(dir, "notify")
	l, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	require.NoError(t, err)
	defer func() { require.NoError(t, l.Close()) }()
	t.Setenv("NOTIFY_SOCKET", socket)
	t.Setenv("WATCHDOG_USEC", "300000")
	next := func() string {
		t.Helper()
		buf := make([]byte, 512)
		require.NoError(t, l.SetReadDeadline(time.Now().Add(time.Minute)))
		n, err := l.Read(buf)
		require.NoError(t, err)
		return string(buf[:n])
	}
	expect := func(state string) {
		t.Helper()
		for !strings.HasPrefix(next(), state) {
		}
	}
	addr := "127.0.0.1:" + strconv.Itoa(testdb.FreePort(t))
	path := filepath.Join(dir, "lockstep.toml")
	text := strings.Replace(configText(c, ""), `listen = ""`, `listen = "`+addr+`"`, 1)
	told := filepath.Join(dir, "told")
	hook := filepath.Join(dir, "hook")
	require.NoError(t, os.WriteFile(hook, []byte("#!/bin/sh\necho $LOCKSTEP_EVENT $LOCKSTEP_PRIMARY_NAME >>"+told+"\n"), 0o700))
	text = "[[hook]]\nname = \"h\"\ncommand = [\"" + hook + "\"]\nevents = [\"primary_found\", \"primary_lost\"]\n" + text
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))

	ctx, cancel := context.WithCancel(t.Context())
	log := &safeBuffer{}
	done := make(chan int, 1)
	go func() { done <- run(ctx, []string{"--config", path}, os.Stdout, log) }()
	expect("READY=1")
	expect("WATCHDOG=1")
	primary := func(t testing.TB) (int, map[string]any) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+"/v1/clusters/main/primary", nil)
		require.NoError(t, err)
		resp, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		defer func() { require.NoError(t, resp.Body.Close()) }()
		var body map[string]any
		require.NoError(t, json.NewDecoder(resp.Body).Decode(&body))
		return resp.StatusCode, body
	}
	suite.Eventually(t, func(t testing.TB) bool { code, _ := primary(t); return code == http.StatusOK }, time.Minute, 10*time.Millisecond)

	require.NoError(t, os.WriteFile(path, []byte(text+"\nnonsense = 1\n"), 0o600))
	require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	expect("RELOADING=1")
	expect("READY=1")
	require.Eventually(t, func() bool { return strings.Contains(log.String(), "reload_failed") }, time.Minute, 10*time.Millisecond)
	code, _ := primary(t)
	require.Equal(t, http.StatusOK, code, "an error leaves everything as it was")
	refusalShows := func(t testing.TB) bool {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+"/metrics", nil)
		require.NoError(t, err)
		resp, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		defer func() { require.NoError(t, resp.Body.Close()) }()
		metrics, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return strings.Contains(string(metrics), `code="reload_failed"`)
	}
	suite.Eventually(t, refusalShows, time.Minute, 10*time.Millisecond)

	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	expect("RELOADING=1")
	expect("READY=1")
	require.Eventually(t, func() bool { return strings.Contains(log.String(), `"event":"reloaded"`) }, time.Minute, 10*time.Millisecond)
	suite.Eventually(t, func(t testing.TB) bool { return !refusalShows(t) }, time.Minute, 10*time.Millisecond)

	// A server that says nothing holds a reload up, and is no reason to kill the daemon.
	require.NoError(t, c.Servers[0].Freeze())
	require.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(text, testdb.MonitorPassword, "another")), 0o600))
	require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	expect("RELOADING=1")
	require.Equal(t, "WATCHDOG=1", next())
	expect("READY=1")
	require.Eventually(t, func() bool { // the reload can give up before a probe does
		events, _ := os.ReadFile(told)
		return strings.Contains(string(events), "primary_lost")
	}, time.Minute, 10*time.Millisecond)
	require.NoError(t, c.Servers[0].Thaw())
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	expect("RELOADING=1")
	expect("READY=1")
	suite.Eventually(t, func(t testing.TB) bool { code, _ := primary(t); return code == http.StatusOK }, time.Minute, 10*time.Millisecond)

	// A connection on which nothing was asked must not make the stop an error.
	var dialer net.Dialer
	idle, err := dialer.DialContext(t.Context(), "tcp", addr)
	require.NoError(t, err)
	defer func() { require.NoError(t, idle.Close()) }()
	code, _ = primary(t)
	require.Equal(t, http.StatusOK, code, "and is accepted by now")

	cancel()
	expect("STOPPING=1")
	require.Equal(t, exitOK, <-done, log.String())
	require.NotContains(t, log.String(), testdb.MonitorPassword)
	events, err := os.ReadFile(told)
	require.NoError(t, err)
	require.Equal(t, strings.Repeat("primary_found s1\nprimary_lost\n", 2), string(events))
}
