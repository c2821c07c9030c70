package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
)

// maxScaleUser differs from Lockstep's account.
const maxScaleUser = testdb.RootUser

// maxScale stands in for the MariaDB Monitor of MaxScale 24.08. Without takeLocks it has cooperative_monitoring_locks=none.
type maxScale struct {
	t        *testing.T
	servers  []*testdb.Server
	sessions []*client
}

// takeLocks makes it the primary monitor and publishes s1. It keeps the locks whether or not it would fail over.
func (x *maxScale) takeLocks() {
	for _, s := range x.servers {
		suite.Eventually(x.t, func(t testing.TB) bool {
			return holder(t, s, locks.DefaultServerLock)+holder(t, s, locks.DefaultPrimaryLock) == ""
		}, time.Minute, poll)
		x.sessions = append(x.sessions, mustConnect(x.t, s, maxScaleUser).lock(locks.DefaultServerLock))
	}
	x.sessions[0].lock(locks.DefaultPrimaryLock)
}

// releaseLocks is the command of that name, or a restart.
func (x *maxScale) releaseLocks() {
	for _, session := range x.sessions {
		session.close()
	}
	x.sessions = nil
}

// evictAdministrators is the step of its switchover that fails if Lockstep's sessions are back at each of five looks.
func (x *maxScale) evictAdministrators() bool {
	for range 5 {
		var ids []uint64
		require.NoError(x.t, x.servers[0].Root().SelectContext(x.t.Context(), &ids,
			"SELECT ID FROM information_schema.PROCESSLIST WHERE USER = ?", testdb.MonitorUser))
		if len(ids) == 0 {
			return true
		}
		for _, id := range ids {
			_ = x.servers[0].Exec(x.t.Context(), fmt.Sprint("KILL SOFT CONNECTION ", id)) // it may have ended
		}
		time.Sleep(500 * time.Millisecond)
	}
	return false
}

// promoteSecond makes s2 the primary of s3.
func (x *maxScale) promoteSecond() {
	s2, s3 := x.servers[1], x.servers[2]
	s2.MustExec(x.t, "STOP SLAVE", "RESET SLAVE ALL", "SET GLOBAL read_only=0")
	s3.MustExec(x.t, "STOP SLAVE", s3.ChangeSource(s2.Host(), s2.Port()), "START SLAVE")
}

// switchOver moves the primary from s1 to s2.
func (x *maxScale) switchOver() {
	s1, s2 := x.servers[0], x.servers[1]
	s1.MustExec(x.t, "SET GLOBAL read_only=1")
	require.True(x.t, x.evictAdministrators(), "administrators keep logging back in")
	x.promoteSecond()
	s1.MustExec(x.t, s1.ChangeSource(s2.Host(), s2.Port()), "START SLAVE")
	_, err := x.sessions[0].conn.ExecContext(x.t.Context(), "DO RELEASE_LOCK(?)", locks.DefaultPrimaryLock)
	require.NoError(x.t, err)
	x.sessions[1].lock(locks.DefaultPrimaryLock)
}
