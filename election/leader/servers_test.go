package leader_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/election/leader"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
)

// The servers do not replicate and the account has no privilege.
func TestOnRealServers(t *testing.T) {
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{NoReplication: true,
		Server: testdb.Options{Accounts: []testdb.Account{{User: "jobs", Password: "secret"}}}})
	start := func(name, password string, quorum election.Mode) (*leader.Elector, func()) {
		cfg := leader.Config{Name: name, User: "jobs", Password: password, Quorum: quorum,
			Interval: time.Second / 5, Timeout: 3 * time.Second}
		for _, s := range c.Servers {
			cfg.Servers = append(cfg.Servers, leader.Server{Address: s.Addr()})
		}
		e, err := leader.New(cfg)
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error)
		go func() { result <- e.Run(ctx, func(ctx context.Context) error { <-ctx.Done(); return nil }) }()
		stop := sync.OnceFunc(func() { cancel(); require.NoError(t, <-result) })
		t.Cleanup(stop)
		return e, stop
	}
	await := func(e *leader.Elector, leading bool, reason string) {
		t.Helper()
		var waiting testing.TB = t
		if !leading {
			waiting = suite.Safety(t) // it may be a second leader
		}
		require.Eventually(waiting, func() bool {
			s := e.Status()
			return s.Leading == leading && strings.Contains(s.Reason, reason)
		}, time.Minute, 10*time.Millisecond)
	}
	const name = locks.DefaultServerLock // even this name does not touch the monitors' lock
	a, stopA := start(name, "secret", election.MajorityOfAll)
	other, _ := start("other", "secret", election.MajorityOfRunning)
	await(a, true, "3 votes held, 2 needed")
	require.Equal(t, "10", c.Servers[0].MustQuery(t, "SELECT CONCAT(IS_FREE_LOCK(?), IS_FREE_LOCK(?))", name, "lockstep_leader:"+name))

	for password, reason := range map[string]string{"wrong": "Access denied", "secret": "configure all alike"} {
		misconfigured, stop := start(name, password, election.MajorityOfRunning)
		await(misconfigured, false, reason)
		stop()
	}
	b, _ := start(name, "secret", election.MajorityOfAll)
	await(b, false, "3 held by others")
	require.Eventually(t, func() bool { // a monitor spares leaders and followers, even if their account is that of a pool
		n, err := c.Servers[0].QueryString(t.Context(), "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE "+presence.IsCandidate)
		return err == nil && n == "3"
	}, time.Minute, 10*time.Millisecond)
	require.NoError(t, c.Servers[0].Kill())
	await(a, true, "2 running")
	stopA()
	await(b, true, "")

	require.NoError(t, c.Servers[1].Freeze())
	await(b, false, "no majority")
	await(other, true, "1 running")
	require.NoError(t, c.Servers[1].Thaw())
}
