package follower

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
)

// observe reads, at now, the answer to a probe of s1. It shows a publisher whose idle time is unknown.
func observe(tr *Tracker, answered bool, sentAt, now time.Duration) Evidence {
	s := snapshottest.New(election.Secondary)
	held := locks.Lock{State: locks.Other, Holder: locks.Holder{ConnectionID: 9, Checked: true, Trusted: true}}
	row := locks.Row{Server: "s1", Answered: answered, SentAt: sentAt, Idle: -1, ServerLock: held, PrimaryLock: held}
	return tr.Observe(s.Servers, []locks.Row{row}, now, s.Timing)["s1"]
}

func TestOnlyALaterProbeEndsTheDoubt(t *testing.T) {
	t.Parallel()
	var tr Tracker
	expired := time.Minute + snapshottest.Env().Timing.WaitTimeout
	observe(&tr, true, time.Minute, time.Minute)
	require.Equal(t, time.Second, observe(&tr, true, expired-time.Second, expired).Doubt, "the server may have frozen since")
	require.Zero(t, observe(&tr, true, expired, expired).Doubt)
}

func TestShortAbsenceDoesNotHideALongOne(t *testing.T) {
	t.Parallel()
	var tr Tracker
	require.True(t, observe(&tr, true, 60*time.Second, 60*time.Second).LongAbsence)
	observe(&tr, false, 61*time.Second, 61*time.Second)
	require.True(t, observe(&tr, true, 62*time.Second, 62*time.Second).LongAbsence)
}
