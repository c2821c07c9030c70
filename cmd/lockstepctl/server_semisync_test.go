package main

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

func TestRunningReplicaIsAddedAndItsDeadHostRemoved(t *testing.T) {
	suite.Extended(t)
	u := newUnprepared(t, "", "--performance-schema=ON")
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	s1, s3 := u.Primary(), u.Servers[2]
	u.apply(t)
	w := watch(t, u.config)
	w.until(t, "it leads", leads)
	server := func(args ...string) string {
		t.Helper()
		r := ctl(t, slices.Concat([]string{"server"}, args, []string{"--config", u.config, "--wait-timeout=90s"})...)
		require.Equal(t, exitOK, r.code, r.stdout+r.stderr)
		return r.stdout + r.stderr
	}
	server("remove", "s3")

	const ownHost = "127.0.0.3"
	off, status := "SET GLOBAL rpl_semi_sync_slave_enabled=OFF", "information_schema.GLOBAL_STATUS"
	if s3.MySQL() {
		off, status = "SET GLOBAL rpl_semi_sync_replica_enabled=OFF", "performance_schema.global_status"
	}
	awaitClients := func(n string) {
		t.Helper()
		suite.Eventually(t, func(t testing.TB) bool {
			return s1.MustQuery(t, "SELECT VARIABLE_VALUE FROM "+status+" WHERE VARIABLE_NAME LIKE 'Rpl_semi_sync_%_clients'") == n
		}, time.Minute, 50*time.Millisecond)
	}
	s3.MustExec(t, off, s3.ChangeSource(s1.Host(), relayFrom(t, ownHost, s1)), "START REPLICA")
	require.NoError(t, s3.WaitReplicating(t.Context()))
	awaitClients("1")
	const threads = "SELECT GROUP_CONCAT(ID) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'"
	ofS2 := s1.MustQuery(t, threads+" AND HOST NOT LIKE '"+ownHost+":%'")

	// Under its old name, it would keep the file's addresses.
	add := append([]string{"add", "s4", "--address", s3.Addr(), "--private-address", ownHost + ":" + strconv.Itoa(s3.Port())}, u.login...)
	require.Contains(t, server(add...), "so that it acknowledges")
	awaitClients("2")
	require.NotContains(t, server(add...), "so that it acknowledges")

	require.NoError(t, s3.Freeze()) // like a dead host, it closes no connection
	require.Contains(t, server("remove", "s4"), "close the replication connection of s4")
	require.Equal(suite.Safety(t), ofS2, s1.MustQuery(t, threads))
}

func TestStoppedServerIsRemovedWhileSemiSyncCanFallBack(t *testing.T) {
	u := newUnprepared(t, "", "--performance-schema=ON")
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	u.apply(t)
	timeout := "rpl_semi_sync_master_timeout"
	if u.Primary().MySQL() {
		timeout = "rpl_semi_sync_source_timeout"
	}
	u.Primary().MustExec(t, "SET GLOBAL "+timeout+"=10000")
	watch(t, u.config).until(t, "it leads", leads)
	require.NoError(t, u.Servers[2].Kill())
	r := ctl(t, "server", "remove", "s3", "--config", u.config, "--wait-timeout=1m")
	require.Equal(t, exitOK, r.code, r.stdout+r.stderr)
}
