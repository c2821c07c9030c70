package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

func TestPrepareYieldsWhileItWaitsForTheApplier(t *testing.T) {
	suite.Extended(t)
	u := newUnprepared(t, "")
	require.Equal(t, exitOK, u.prepare(t, "--apply").code)
	s1, s2 := u.Primary(), u.Servers[1]
	s1.MustExec(t, "CREATE TABLE app.a (id SERIAL)", "CREATE TABLE app.b (id SERIAL)")
	s2.MustExec(t, "STOP SLAVE", "CHANGE MASTER TO MASTER_CONNECT_RETRY=2", "START SLAVE")
	until := func(holds func() bool) { require.Eventually(t, holds, time.Minute, 20*time.Millisecond) }
	channel := func() string {
		status, _ := s2.ReplicaStatus(t.Context())
		return status["Slave_IO_Running"] + " " + status["Slave_SQL_Running"] + " " + status["Connect_Retry"]
	}
	holdApplier := func(table string) (release func()) {
		conn, err := s2.Root().Conn(t.Context())
		require.NoError(t, err)
		_, err = conn.ExecContext(t.Context(), "LOCK TABLES "+table+" READ")
		require.NoError(t, err)
		s1.MustExec(t, "INSERT INTO "+table+" VALUES ()")
		written := s1.MustQuery(t, "SELECT @@gtid_binlog_pos")
		until(func() bool { received, _ := s2.Received(t.Context()); return received == written })
		return func() {
			_, err := conn.ExecContext(t.Context(), "UNLOCK TABLES")
			require.NoError(t, err)
			require.NoError(t, conn.Close())
		}
	}
	done := make(chan result, 1)
	prepareUntilTheWait := func() (release func()) {
		require.NoError(t, s2.WaitReplicating(t.Context()))
		require.NoError(t, u.WaitSync(t.Context()))
		catchUp := holdApplier("app.a")
		go func() { done <- ctl(t, append([]string{"prepare", "--apply", "--config", u.config}, u.login...)...) }()
		until(func() bool {
			n, _ := s2.QueryString(t.Context(), "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SELECT MASTER_POS%'")
			return n == "1"
		})
		release = holdApplier("app.b")
		catchUp()
		until(func() bool { return channel() == "No Yes 2" })
		return release
	}

	release := prepareUntilTheWait()
	s2.MustExec(t, "START SLAVE IO_THREAD")
	require.Contains(t, (<-done).stderr, "auto_rejoin")
	release()

	release = prepareUntilTheWait()
	s1.MustExec(t, "SET GLOBAL read_only=1")
	release()
	require.Regexp(t, "(?s)the role of s1 has changed.*run START SLAVE", (<-done).stderr)
	require.Equal(suite.Safety(t), "No Yes 2", channel())
}
