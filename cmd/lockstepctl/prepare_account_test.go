package main

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// relayFrom returns a port whose connections reach a server from another loopback address.
func relayFrom(t *testing.T, host string, s *testdb.Server) int {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(host)}}
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := dialer.DialContext(t.Context(), "tcp", s.Addr())
			if err != nil {
				_ = client.Close()
				continue
			}
			go pass(client, server)
			go pass(server, client)
		}
	}()
	address, isTCP := listener.Addr().(*net.TCPAddr)
	require.True(t, isTCP)
	return address.Port
}

func TestPrepareProvesTheAccount(t *testing.T) { testAccount(t, "") }

func TestPrepareProvesTheAccountOnMySQL(t *testing.T) { testAccount(t, testdb.MySQL) }

func testAccount(t *testing.T, version string) {
	suite.Extended(t)
	u := newUnprepared(t, version)
	primary, port := u.Primary(), relayFrom(t, "127.0.0.2", u.Primary())
	useOldAccount := func() {
		for _, s := range u.Replicas() {
			change := fmt.Sprintf("CHANGE MASTER TO MASTER_PORT=%d, MASTER_USER='%s', MASTER_PASSWORD='%s'",
				port, testdb.ReplUser, testdb.ReplPassword)
			if s.MySQL() {
				change = strings.NewReplacer("CHANGE MASTER", "CHANGE REPLICATION SOURCE", "MASTER", "SOURCE").Replace(change)
			}
			s.MustExec(t, "STOP REPLICA", change, "START REPLICA")
			require.NoError(t, s.WaitReplicating(t.Context()))
		}
		suite.Eventually(t, func(t testing.TB) bool {
			return primary.MustQuery(t, "SELECT CONCAT(COUNT(*), SUM(HOST LIKE '127.0.0.2:%')) FROM information_schema.PROCESSLIST "+
				"WHERE COMMAND LIKE 'Binlog Dump%'") == "22"
		}, time.Minute, 20*time.Millisecond)
	}
	requireUser := func(want string) {
		t.Helper()
		for _, s := range u.Replicas() {
			require.NoError(suite.Safety(t), s.WaitReplicating(t.Context()))
			status, err := s.ReplicaStatus(t.Context())
			require.NoError(t, err)
			require.Equal(t, want, status["Master_User"]+status["Source_User"])
		}
	}
	r := u.prepare(t, "--apply", "--account-host=127.0.0.1")
	require.Equal(t, exitOK, r.code, r.stderr)
	requireUser("lockstep_repl")

	useOldAccount()
	w := testdb.StartWriter(t.Context(), func() (string, bool) { return primary.Addr(), true }, testdb.WriterOptions{Timeout: time.Minute})
	require.NoError(t, w.WaitAcked(t.Context(), 5))
	require.Regexp(t, "come from 127.0.0.2.*--account-host.*No server was changed", u.prepare(t, "--apply").stderr)

	const account = "lockstep_repl@'127.0.0.2'"
	primary.MustExec(t, "CREATE USER "+account+" IDENTIFIED BY 'other'", "GRANT REPLICATION SLAVE ON *.* TO "+account)
	require.Regexp(t, "has another password", u.prepare(t, "--apply").stderr)
	requireUser(testdb.ReplUser)

	password, err := config.ReadPassword(filepath.Join(u.dir, "lockstep_repl.password"))
	require.NoError(t, err)
	primary.MustExec(t, "DROP USER "+account, "CREATE USER "+account+" IDENTIFIED BY '"+password.Reveal()+"'")
	r = u.prepare(t, "--apply")
	require.Regexp(t, "lacks REPLICATION SLAVE", r.stdout+r.stderr)
	requireUser(testdb.ReplUser)

	// With a role the verdict is open, so only MySQL, which can undo it, tries the login.
	primary.MustExec(t, "CREATE ROLE idle", "GRANT idle TO "+account)
	if !primary.MySQL() {
		primary.MustExec(t, "SET DEFAULT ROLE idle FOR "+account)
	}
	r = u.prepare(t, "--apply")
	require.Regexp(t, `unless\s+a\s+role|keeps its former account`, r.stdout+r.stderr)
	requireUser(testdb.ReplUser)

	primary.MustExec(t, "DROP USER "+account)
	require.NoError(t, u.WaitSync(t.Context()))
	r = u.prepare(t, "--apply", "--account-host=127.0.0.1,127.0.0.2")
	require.Equal(t, exitOK, r.code, r.stderr)
	requireUser("lockstep_repl")
	require.Empty(t, w.Stop().Outages)
	require.NoError(suite.Safety(t), u.WaitSync(t.Context()))
	for _, s := range u.Replicas() {
		lost, twice, _, err := w.Check(t.Context(), s)
		require.NoError(t, err)
		require.Empty(suite.Safety(t), append(lost, twice...))
	}
	require.Contains(t, u.prepare(t, "--account-host=127.0.0.1,127.0.0.2").stdout, "The servers are prepared")
}
