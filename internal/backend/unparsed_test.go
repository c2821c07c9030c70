package backend

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestStillWritableNeedsAnUnchangedRole(t *testing.T) {
	before := topology.Server{Evidence: topology.Answered, ReadOnly: topology.No, ReplicationKnown: true,
		SemiSync: topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1000 * time.Hour, WaitPoint: "AFTER_SYNC", WaitNoReplica: true}}
	require.True(t, afterUnparsed(before, before, true, io.EOF).StillWritable)
	require.False(t, afterUnparsed(before, before, false, io.EOF).StillWritable)
	for name, change := range map[string]func(*topology.Server){
		"read-only":        func(s *topology.Server) { s.ReadOnly = topology.Yes },
		"offline":          func(s *topology.Server) { s.Offline = topology.Yes },
		"restarted":        func(s *topology.Server) { s.StartedAt = time.Hour },
		"asynchronous":     func(s *topology.Server) { s.SemiSync.PrimaryOn = false },
		"new channel":      func(s *topology.Server) { s.Replication = make([]topology.Replication, 1) },
		"unknown channels": func(s *topology.Server) { s.ReplicationKnown = false },
	} {
		partial := before
		change(&partial)
		after := afterUnparsed(before, partial, true, io.EOF)
		require.False(t, after.StillWritable, name)
		require.False(t, afterUnparsed(after, before, true, io.EOF).StillWritable, "%s, and changed back", name)
	}
	before.SemiSync.PrimaryOn = false
	require.False(t, afterUnparsed(before, before, true, io.EOF).StillWritable, "asynchronous all along")
}

func TestGreetingOfTheXProtocolIsAnError(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			_, _ = io.WriteString(c, "\x05\x00\x00\x00\x0b\x08\x05\x1a\x00")
			_, _ = io.Copy(io.Discard, c)
			_ = c.Close()
		}
	}()
	_, err = openSession(t.Context(), Server{Address: l.Addr().String()}, time.Minute, "")
	require.ErrorContains(t, err, "malformed packet")
	require.Equal(t, topology.OtherFailure, classify(err, false))
}

// probed waits for the first probe of a server, which must be parsed completely.
func probed(t *testing.T, db *testdb.Server) (s topology.Server) {
	t.Helper()
	f, _ := fleetAt(t, db.Addr(), testdb.MonitorUser, testdb.MonitorPassword)
	require.Eventually(t, func() bool {
		servers, _ := f.Observe(t.Context())
		s = servers[0]
		return s.Evidence != topology.NotAsked && s.Evidence != topology.TimedOut
	}, time.Minute, 10*time.Millisecond)
	require.True(t, s.Up(), s.Why())
	for _, fault := range s.Faults {
		require.NotEqual(t, "probe_failed", fault.Code, fault.Text)
	}
	return s
}

func TestProbeOfSeveralOwnedUUIDs(t *testing.T) {
	t.Parallel()
	const a, b = "12345678-1111-1111-1111-111111111111", "98765432-aaaa-bbbb-cccc-00000000000f"
	db := testdb.New(t, testdb.Options{Version: testdb.MySQL})
	db.Root().SetMaxOpenConns(0)
	for _, id := range []string{a + ":7", a + ":8", a + ":tag:1", b + ":3"} {
		c, err := db.Root().Conn(t.Context())
		require.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
		_, err = c.ExecContext(t.Context(), "SET gtid_next='"+id+"'")
		require.NoError(t, err)
	}
	require.Equal(t, a+":7-8:tag:1,"+b+":3", probed(t, db).Committing.String())
}

// The parser refuses NULL and unknown words, so these states must show neither.
func TestProbeOfUnusualStates(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	db := testdb.New(t, testdb.Options{ServerID: 1<<32 - 1})
	db.MustExec(t, db.ChangeSource(db.Host(), db.Port()), "SET GLOBAL binlog_format=MIXED, GLOBAL sync_binlog=4294967295")
	require.Len(t, probed(t, db).Replication, 1, "a channel that has never run")
	db.MustExec(t, "START REPLICA")
	require.Eventually(t, func() bool {
		status, err := db.ReplicaStatus(t.Context())
		return err == nil && status["Last_IO_Errno"] != "0"
	}, time.Minute, 10*time.Millisecond)
	require.NotZero(t, probed(t, db).Replication[0].IOErrno, "its source has the same server_id")
	db.MustExec(t, "STOP REPLICA", "RESET REPLICA")
	probed(t, db)
	require.NoError(t, db.Restart(t.Context(), "--skip-log-bin"))
	require.Equal(t, topology.No, probed(t, db).LogBin)
}
