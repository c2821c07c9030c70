package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
)

// child is a daemon in a process of its own.
type child struct {
	pid     int
	address string
	log     safeBuffer
}

// startChild runs a daemon with a limit on open files.
func startChild(t testing.TB, files int, clusters string) *child {
	t.Helper()
	c := &child{address: testdb.FreeAddr(t)}
	path := filepath.Join(t.TempDir(), "lockstep.toml")
	require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, "log_level = 'warn'\n[http]\nlisten = %q\n%s", c.address, clusters), 0o600))
	cmd := exec.Command("sh", "-c", fmt.Sprintf(`ulimit -n %d && exec "$0" --config "$1"`, files), binaries.Current(t).Daemon(), path)
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOGC=100"), &c.log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		binaries.NoPanic(t, c.log.String())
		if t.Failed() {
			t.Logf("%.2000s", c.log.String())
		}
	})
	c.pid = cmd.Process.Pid
	return c
}

// passes makes a health check on a new connection, as a load balancer does.
func (c *child) passes(path string) bool {
	client := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + c.address + path)
	if err != nil {
		return false
	}
	return resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
}

// fakeCluster starts a primary with two replicas, and returns the primary and the cluster's configuration.
func fakeCluster(t testing.TB, name string, interval time.Duration) (*fakedb.Server, string) {
	const position = "0-1-12345"
	primary := fakedb.New(t, fakedb.Options{ServerID: 1, GTID: position})
	var text strings.Builder
	fmt.Fprintf(&text, "[cluster.%s]\nuser = 'monitor'\npassword = ''\ninterval = %q\n", name, interval)
	for id := uint32(1); id <= 3; id++ {
		s := primary
		if id > 1 {
			s = fakedb.New(t, fakedb.Options{ServerID: id, GTID: position, ReadOnly: true,
				Replication: []fakedb.Replication{{Host: "127.0.0.1", Port: primary.Port(), ServerID: 1, IOPos: position}}})
		}
		fmt.Fprintf(&text, "[[cluster.%s.server]]\nname = 's%d'\naddress = %q\n", name, id, s.Addr())
	}
	return primary, text.String()
}

func TestChecksAndLocksHaveRoomBesideManyClients(t *testing.T) {
	t.Parallel()
	primary, cluster := fakeCluster(t, "main", 200*time.Millisecond)
	d := startChild(t, 1024, cluster)
	writable := func() bool { return d.passes("/read-write?server=s1") }
	require.Eventually(t, writable, time.Minute, 50*time.Millisecond)
	stream, err := http.Get("http://" + d.address + "/v1/clusters/main/events")
	require.NoError(t, err)
	defer func() { _ = stream.Body.Close() }()

	for _, request := range []string{
		"GET /v1/clusters/main/events HTTP/1.1\r\nHost: localhost\r\n\r\n",
		"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n", // and then idle
		"",
	} {
		clients := make([]net.Conn, 2000)
		for i := range clients {
			clients[i], err = net.Dial("tcp", d.address)
			require.NoError(t, err)
			_, _ = io.WriteString(clients[i], request) // it may have been evicted already
		}
		began := time.Now()
		require.True(t, d.passes("/healthz"), "%q", request)
		t.Logf("a check behind 2,000 clients that sent %q took %v", request, time.Since(began))
		lost := primary.Owner(locks.DefaultServerLock)
		require.True(t, primary.Kill(lost))
		require.Eventually(t, func() bool { return primary.Owner(locks.DefaultServerLock) > lost && writable() },
			time.Minute, 50*time.Millisecond)
		for _, c := range clients {
			_ = c.Close()
		}
	}
	require.NotContains(t, d.log.String(), "too many open files")

	primary.SetGTID("0-1-77777")
	for events, line := bufio.NewReader(stream.Body), ""; !strings.Contains(line, "0-1-77777"); {
		line, err = events.ReadString('\n')
		require.NoError(t, err, "the first stream stays open")
	}
}
