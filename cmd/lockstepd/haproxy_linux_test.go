package main

import (
	"database/sql"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// startHAProxy runs the shipped configuration with nothing changed but its addresses.
func startHAProxy(t *testing.T, program, cluster string, a, b *child) (writer, reader *sql.DB, log *safeBuffer) {
	t.Helper()
	shipped, err := os.ReadFile("../../deploy/haproxy/haproxy.cfg")
	require.NoError(t, err)
	servers := regexp.MustCompile(`127\.0\.0\.1:\d+`).FindAllString(cluster, -1)
	writes, reads := testdb.FreeAddr(t), testdb.FreeAddr(t)
	text := strings.NewReplacer("lockstep-a.example.com:8990", a.address, "lockstep-b.example.com:8990", b.address,
		"db1.example.com:3306", servers[0], "db2.example.com:3306", servers[1], "db3.example.com:3306", servers[2],
		"127.0.0.1:3307", writes, "127.0.0.1:3308", reads, "8989", strings.TrimPrefix(testdb.FreeAddr(t), "127.0.0.1:"),
	).Replace(string(shipped))
	require.NotContains(t, text, "example.com")
	path := filepath.Join(t.TempDir(), "haproxy.cfg")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	cmd := exec.Command(program, "-db", "-f", path)
	log = &safeBuffer{}
	cmd.Stderr = log
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait(); t.Log(log.String()) })
	open := func(address string) *sql.DB {
		db, err := sql.Open("mysql", "app@tcp("+address+")/")
		require.NoError(t, err)
		db.SetMaxIdleConns(0)
		t.Cleanup(func() { _ = db.Close() })
		return db
	}
	return open(writes), open(reads), log
}

func TestShippedHAProxyFileSurvivesTheLossOfADaemon(t *testing.T) {
	t.Parallel()
	program := testdb.Program(t, "haproxy", "haproxy")
	for name, signal := range map[string]syscall.Signal{"primary monitor dies": syscall.SIGKILL, "secondary freezes": syscall.SIGSTOP} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eventually := func(ok func() bool) { t.Helper(); require.Eventually(t, ok, time.Minute, 100*time.Millisecond) }
			_, cluster := fakeCluster(t, "main", time.Second)
			a := startChild(t, 1024, cluster)
			eventually(func() bool { return a.passes("/primary") })
			b := startChild(t, 1024, cluster)
			eventually(func() bool { return b.passes("/primary") })
			if signal == syscall.SIGSTOP {
				a, b = b, a
			}
			writer, reader, log := startHAProxy(t, program, cluster, a, b)
			serverID := func(db *sql.DB) (id int) {
				_ = db.QueryRow("SELECT @@global.server_id").Scan(&id) // 0 for none
				return id
			}
			eventually(func() bool { return serverID(writer) == 1 && strings.Contains(log.String(), "reader/s1 is DOWN") })
			time.Sleep(time.Second) // a new server tolerates failures only after a passed check
			session, err := writer.Conn(t.Context())
			require.NoError(t, err)
			defer func() { _ = session.Close() }()

			require.NoError(t, syscall.Kill(a.pid, signal))
			for range 50 { // longer than three checks that time out
				require.NoError(t, session.PingContext(t.Context()))
				id := serverID(writer)
				require.NotZero(t, id, "no server answers")
				require.Equal(suite.Safety(t), 1, id)
				require.Greater(t, serverID(reader), 1)
				time.Sleep(100 * time.Millisecond)
			}
			require.Contains(t, log.String(), "lockstep/site-a is DOWN")

			require.NoError(t, syscall.Kill(b.pid, syscall.SIGKILL))
			eventually(func() bool { return session.PingContext(t.Context()) != nil && serverID(writer) == 0 })
		})
	}
}

func TestShippedHAProxyFileServesReadsWithoutAPrimary(t *testing.T) {
	t.Parallel()
	program := testdb.Program(t, "haproxy", "haproxy")
	eventually := func(ok func() bool) { t.Helper(); require.Eventually(t, ok, time.Minute, 100*time.Millisecond) }
	primary, cluster := fakeCluster(t, "main", time.Second)
	d := startChild(t, 1024, cluster)
	eventually(func() bool { return d.passes("/primary") })
	primary.Stop()
	eventually(func() bool { return !d.passes("/primary") })

	writer, reader, log := startHAProxy(t, program, cluster, d, d)
	eventually(func() bool { // servers count as up until their first check
		return strings.Contains(log.String(), "writer/s3 is DOWN") && strings.Contains(log.String(), "reader/s1 is DOWN")
	})
	time.Sleep(2 * time.Second) // longer than three checks
	eventually(func() bool { return reader.PingContext(t.Context()) == nil })
	require.Error(t, writer.PingContext(t.Context()))
}
