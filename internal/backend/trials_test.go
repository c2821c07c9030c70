package backend

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/internal/util/boottime"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestWhenALostPrivilegeCounts(t *testing.T) {
	t.Parallel()
	const s = time.Second
	reload := []dialect.Grant{{Privilege: "RELOAD"}}
	lacking := func(at time.Duration) trial { return trial{began: at, lacks: reload} }
	for name, x := range map[string]struct {
		trials    []trial
		confirmed bool
		regranted time.Duration
	}{
		"one sighting":            {[]trial{lacking(s)}, false, 0},
		"two in a moment":         {[]trial{lacking(s), lacking(2 * s)}, false, 0},
		"two":                     {[]trial{lacking(s), lacking(2 * s), lacking(6 * s)}, true, 0},
		"granted in between":      {[]trial{lacking(s), {began: 2 * s}, lacking(7 * s)}, false, 2 * s},
		"granted":                 {[]trial{lacking(s), lacking(6 * s), {began: 7 * s}}, false, 7 * s},
		"a slow, older login":     {[]trial{lacking(2 * s), lacking(7 * s), {began: s}}, true, 0},
		"the lock session has it": {[]trial{{began: s, locks: true, lacks: reload}, lacking(2 * s), lacking(9 * s)}, false, 0},
		"nothing was missing":     {[]trial{{began: s}, {began: 9 * s}}, false, 0},
	} {
		var f findings
		for _, login := range x.trials {
			f = f.after(login)
		}
		require.Equal(t, x.confirmed, f.revoked.confirmed, name)
		require.Equal(t, x.regranted, f.regrantedAt, name)
	}
}

// trialRig is a fleet on real servers whose clock can be put forward.
type trialRig struct {
	*Fleet
	ahead atomic.Int64
}

func newTrialRig(t *testing.T, servers ...*testdb.Server) *trialRig {
	t.Helper()
	timing, err := locks.Derive(locks.Settings{Interval: 10 * time.Minute, Timeout: 5 * time.Minute})
	require.NoError(t, err)
	names, err := locks.NewNames("", "", locks.Agreement{Timing: timing})
	require.NoError(t, err)
	r := new(trialRig)
	cfg := Config{Names: names, Timing: timing, Operates: true, Wake: func() {},
		Now: func() time.Duration { return boottime.Now() + time.Duration(r.ahead.Load()) }}
	for _, s := range servers {
		cfg.Servers = append(cfg.Servers,
			Server{Name: s.Name(), Address: s.Addr(), Votes: 1, User: testdb.MonitorUser, Password: testdb.MonitorPassword})
	}
	r.Fleet, err = New(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, r.Close(context.Background())) })
	return r
}

// after lets time pass, runs a check on each server, and returns the next probes.
func (r *trialRig) after(t *testing.T, wait time.Duration) []topology.Server {
	t.Helper()
	r.ahead.Add(int64(wait))
	r.Observe(t.Context())
	for _, p := range r.probers {
		_, err := r.Look(t.Context(), p.srv.Name, "SELECT 1")
		require.NoError(t, err)
	}
	servers, _ := r.Observe(t.Context())
	return servers
}

func TestLoginsShowARevoke(t *testing.T) {
	t.Parallel()
	db := testdb.NewCluster(t, 1, testdb.ClusterOptions{}).Primary()
	db.MustExec(t, "GRANT ALL ON *.* TO "+testdb.MonitorUser)
	r := newTrialRig(t, db)
	require.Empty(t, r.after(t, 0)[0].Faults)

	db.MustExec(t, "REVOKE RELOAD, PROCESS ON *.* FROM "+testdb.MonitorUser)
	require.Empty(t, r.after(t, loginTestInterval)[0].Faults, "one sighting")
	s := r.after(t, privilegeCheck)[0]
	require.Len(t, s.Faults, 2)
	require.Equal(t, topology.CodeMissingPrivilege, s.Faults[0].Code)
	require.Contains(t, s.Faults[0].Remedy, "GRANT PROCESS ON")
	require.Equal(t, topology.CodeCannotOperate, s.Faults[1].Code)
	require.Contains(t, s.Faults[1].Remedy, "GRANT RELOAD ON")
	require.False(t, s.Powerless, "a trial changes no plan")

	db.MustExec(t, "GRANT RELOAD, PROCESS ON *.* TO "+testdb.MonitorUser)
	s = r.after(t, privilegeCheck)[0]
	require.Empty(t, s.Faults)
	require.NotZero(t, s.RegrantedAt)
}

func TestLoginsShowWhoHasMissedAPassword(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{})
	primary, replica, witness := c.Servers[0], c.Servers[1], c.Servers[2]
	primary.MustExec(t, "GRANT ALL ON *.* TO "+testdb.MonitorUser) // Observe does not wait for a prober that looks for a new grant
	require.NoError(t, c.WaitSync(t.Context()))
	witness.MustExec(t, "STOP REPLICA", "RESET REPLICA ALL")
	r := newTrialRig(t, c.Servers...)
	denying := func(wait time.Duration) (names []string) {
		for _, s := range r.after(t, wait) {
			for _, f := range s.Faults {
				if f.Code == "access_denied" {
					require.True(t, s.AccountUnknown, "the remedy is then an ALTER USER on that server")
					names = append(names, s.Name)
				}
			}
		}
		return names
	}
	require.Empty(t, denying(0))

	replica.MustExec(t, "STOP REPLICA")
	primary.MustExec(t, "CREATE DATABASE backlog", "SET SESSION sql_log_bin=0", "ALTER USER "+testdb.MonitorUser+" IDENTIFIED BY 'new'")
	for _, s := range c.Servers {
		r.SetPassword(s.Name(), "new")
	}
	require.Empty(t, denying(0), "one sighting")
	require.Equal(t, []string{"s3"}, denying(privilegeCheck))
	for range 2 {
		require.Equal(t, []string{"s3"}, denying(loginTestInterval), "s2 may merely lag")
	}

	replica.MustExec(t, "START REPLICA")
	require.NoError(t, c.WaitSync(t.Context(), replica))
	denying(loginTestInterval)
	require.Equal(t, []string{"s2", "s3"}, denying(privilegeCheck), "s2 has caught up without the change")

	if witness.MySQL() {
		witness.MustExec(t, "SET GLOBAL super_read_only=0")
	}
	witness.MustExec(t, "SET SESSION sql_log_bin=0", "ALTER USER "+testdb.MonitorUser+" IDENTIFIED BY 'new'")
	require.Equal(t, []string{"s2"}, denying(privilegeCheck))
}

func TestRevokeOnOneServerHasTheOthersTried(t *testing.T) {
	t.Parallel()
	f := &Fleet{cfg: Config{Operates: true}}
	primary, replica, now := &prober{f: f}, &prober{f: f}, 2*time.Hour
	lastLogin := now - 20*time.Second
	require.Less(t, replica.loginDue(now), lastLogin)

	primary.noteLogin(&session{lacks: []dialect.Grant{{Privilege: "RELOAD"}}}, now, false)
	require.Greater(t, replica.loginDue(now), lastLogin)
	require.Less(t, replica.loginDue(now+time.Minute), now+time.Second, "one later login is enough")
}
