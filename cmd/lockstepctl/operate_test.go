package main

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// TestOperate gives commands to a real monitor of real servers.
//
// Unprepared: it checks what the commands say without the keys that init writes.
func TestOperate(t *testing.T) {
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{Server: testdb.Options{Operate: true}})
	cfg := monitor.Config{
		Cluster: "main", Name: "m1", User: testdb.MonitorUser, Password: testdb.MonitorPassword,
		Interval: 100 * time.Millisecond, Timeout: 3 * time.Second, WaitTimeoutFloor: time.Second,
		Policy: operation.Policy{ReplicationUser: testdb.ReplUser, ReplicationPassword: testdb.ReplPassword},
	}
	for i, s := range c.Servers {
		cfg.Servers = append(cfg.Servers, monitor.ServerConfig{Name: fmt.Sprintf("s%d", i+1), Address: s.Addr()})
	}
	m, err := monitor.New(cfg)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	defer func() {
		cancel()
		require.NoError(t, <-done)
	}()
	server := httptest.NewServer(api.Handler(func() []*monitor.Monitor { return []*monitor.Monitor{m} }))
	defer server.Close()
	lockstepctl := func(args string) result {
		return ctl(t, append(strings.Fields(args), "--server", server.URL)...)
	}

	r := lockstepctl("call switchover")
	require.Equal(t, exitRefused, r.code, "it has just been started: %+v", r)
	require.Regexp(t, "this is not the primary monitor: no|accepts no commands until it has settled; repeat the command in", r.stderr)
	require.Eventually(t, func() bool {
		v := m.View()
		return v.Monitor.Role.String() == "primary" && v.Primary != nil
	}, time.Minute, 10*time.Millisecond)

	r = lockstepctl("call switchover --dry-run")
	require.Equal(t, exitOK, r.code, r.stderr)
	require.Contains(t, r.stdout, "switchover from s1 to s2\n")
	require.Equal(suite.Safety(t), "s1", m.View().Primary.Name)

	r = lockstepctl("call switchover")
	require.Equal(t, exitOK, r.code, r.stderr)
	t.Log(r.stdout)
	require.Contains(t, r.stdout, "switchover from s1 to s2, operation ")
	require.Contains(t, r.stdout, "\ndone after ")
	require.Eventually(t, func() bool {
		v := m.View()
		return v.Primary != nil && v.Primary.Name == "s2" && v.Servers[0].Source == "s2" && v.Operations.Running == nil
	}, time.Minute, 10*time.Millisecond)

	for args, want := range map[string]string{
		"call switchover s2":      "s2 is the primary already",
		"call switchover s9":      `there is no server "s9"`,
		"call failover --yes":     "  -> use switchover",
		"call rejoin s2":          "s2 is the primary",
		"call rejoin s1":          "s1 replicates from s2 already",
		"call failover --dry-run": "the primary s2 answers",
	} {
		r = lockstepctl(args)
		require.Equal(t, exitRefused, r.code, "%s: %s", args, r.stderr)
		require.Contains(t, r.stderr, want)
	}
	r = lockstepctl("call cancel")
	require.Equal(t, exitError, r.code)
	require.Contains(t, r.stderr, "no operation is in progress")

	r = lockstepctl("call reset-replication --dry-run")
	require.Equal(t, exitOK, r.code, r.stderr)
	require.Contains(t, r.stdout, "RESET MASTER")

	c.Servers[0].MustExec(t, "STOP SLAVE", "RESET SLAVE ALL")
	require.Eventually(t, func() bool { return m.View().Servers[0].Source == "" }, time.Minute, 10*time.Millisecond)
	r = lockstepctl("call rejoin s1")
	require.Equal(t, exitOK, r.code, r.stderr)
	t.Log(r.stdout)
	require.Contains(t, r.stdout, "rejoin of s1, operation ")

	for args, want := range map[string]string{
		"maintenance set s1":       "maintenance of s1 is on\n",
		"drain set s1":             "drain of s1 is on\n",
		"promotion set s1 neutral": "promotion of s1 is neutral\n",
		"call pause":               "automatic operations are paused\n",
		"call ack":                 "there is no failover to acknowledge\n",
	} {
		r = lockstepctl(args)
		require.Equal(t, want, r.stdout, "%s: %s", args, r.stderr)
	}
	require.Eventually(t, func() bool { return strings.Contains(lockstepctl("list servers").stdout, "Maintenance") }, time.Minute, 10*time.Millisecond)
	r = lockstepctl("explain --verbose")
	require.Contains(t, r.stdout, "Blocker (no_candidate): no server can replace s2: ")
	require.Contains(t, r.stdout, "s1: it is in maintenance.")
	require.Contains(t, r.stdout, "Blocker (auto_failover_off): auto_failover is off.")
	require.Equal(t, exitOK, lockstepctl("maintenance clear s1").code)
	require.Equal(t, exitOK, lockstepctl("drain clear s1").code)
	require.Equal(t, exitOK, lockstepctl("call resume").code)

	r = lockstepctl("history --no-headers")
	require.Equal(t, exitOK, r.code, r.stderr)
	lines := strings.Split(strings.TrimSpace(r.stdout), "\n")
	require.Len(t, lines, 2, r.stdout)
	require.Contains(t, lines[0], "rejoin")
	require.Contains(t, lines[1], "switchover")
	r = lockstepctl("history " + strings.Fields(lines[1])[0])
	require.Equal(t, exitOK, r.code, r.stderr)
	require.Contains(t, r.stdout, "s2 was the primary after ")

	require.Regexp(t, `Requester +127.0.0.1\nMonitor +m1\n`, r.stdout)
	path := directConfig(t, c, testdb.MonitorPassword)
	require.Regexp(t, `(?m)^s1 .* m1\b`, ctl(t, "list", "servers", "--direct", "--config", path).stdout, "the lock holder is named")
	for _, args := range []string{"history -o json", "history " + strings.Fields(lines[1])[0] + " -o json"} {
		want := lockstepctl(args)
		suite.Eventually(t, func(t testing.TB) bool {
			return ctl(t, append(strings.Fields(args), "--direct", "--config", path)...) == want
		}, time.Minute, 100*time.Millisecond, args)
	}
	require.Contains(t, ctl(t, "history", "nosuch", "--direct", "--config", path).stderr, `the history has no operation "nosuch"`)
	twin := httptest.NewServer(server.Config.Handler)
	defer twin.Close()
	require.Equal(t, lockstepctl("history"), ctl(t, "history", "--server", server.URL+","+twin.URL), "each operation is listed once")

	r = lockstepctl("call release-locks --for 1m")
	require.Equal(t, result{exitOK, "the locks are released and not taken again for 1m0s\n", ""}, r)
	require.Eventually(t, func() bool { return !m.View().Monitor.Primary }, time.Minute, 10*time.Millisecond)
	require.Equal(t, exitRefused, lockstepctl("call switchover").code)
}
