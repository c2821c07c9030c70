package routing

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

// readLease publishes the view with a read lease that lasts for some time.
func (b *bed) readLease(d time.Duration) {
	b.view.readLeaseEnd = Now() + d
	b.show()
}

func TestStatementsWaitForTheReadLease(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 2)
		tx, err := b.Primary().BeginTx(t.Context(), nil)
		require.NoError(t, err)
		b.readLease(0)
		began := Now()
		time.AfterFunc(time.Second, func() { b.readLease(time.Second) })
		_, err = tx.ExecContext(t.Context(), "DO 1")
		require.NoError(t, err, "although HoldWrites is off")
		require.Equal(t, time.Second, Now()-began)
		require.NoError(t, tx.Commit())

		time.Sleep(time.Second)
		time.AfterFunc(time.Second, func() {
			b.view.readLeaseEnd = 0
			b.primary("s2")
		})
		require.Equal(t, "s2", b.where(t.Context(), Strong))
	})
}

func TestWaitForTheReadLeaseEnds(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 2)
		end := Now() + 5*time.Second
		b.view.Until = end
		b.readLease(time.Second)
		time.Sleep(2 * time.Second)
		b.view.Until = Now() + time.Hour
		b.readLease(0)
		for range 2 { // the second fails at once
			_, err := b.Primary().ExecContext(t.Context(), "DO 1")
			require.ErrorIs(t, err, ErrNoPrimary)
			require.ErrorContains(t, err, readLeaseReason)
			require.Equal(t, end, Now(), "no sooner than the last view with a read lease would have expired")
		}
		require.Zero(t, b.stubs["s1"].count("DO 1"))
	})
}

func TestFromURLPrefersADaemonWithAReadLease(t *testing.T) {
	cut, good := newDaemon(t, false), newDaemon(t, false)
	cut.set(func(v *view.View) { v.ReadLeaseMS = new(int64(0)) })
	good.set(func(v *view.View) { v.ReadLeaseMS = new(int64(2000)) })
	s, err := FromURL(URLConfig{URLs: []string{cut.URL, good.URL}, Poll: 10 * time.Millisecond, Timeout: time.Minute})
	require.NoError(t, err)
	v := <-watch(t, s)
	require.Equal(t, 3*time.Second, v.Until-v.readLeaseEnd)
}

func TestLockRuleRenewsTheReadLease(t *testing.T) {
	timing, err := locks.Derive(locks.Settings{Interval: time.Second, Timeout: 2 * time.Second})
	require.NoError(t, err)
	lossless := topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1000 * time.Hour, WaitNoReplica: true, WaitPoint: "AFTER_SYNC"}
	for name, tc := range map[string]struct {
		semiSync topology.SemiSync
		replica  topology.Evidence
		want     time.Duration
	}{
		"the replica is read-only": {lossless, topology.Answered, time.Minute + 500*time.Millisecond},
		"the replica is silent":    {lossless, topology.TimedOut, 1},
		"asynchronous replication": {topology.SemiSync{Known: true}, topology.TimedOut, 0},
	} {
		primary, replica := seen("s1", 7, 7, "lockstep", topology.No), seen("s2", 8, 0, "lockstep", topology.Yes)
		primary.server.SemiSync, replica.server.Evidence = tc.semiSync, tc.replica
		m := sinceBeforeThePublication(lockMemory{timing: timing, majorityOfAll: true, servers: make([]LockServer, 2)})
		v := m.decide([]sighting{primary, replica}, time.Minute)
		require.Equal(t, "s1", v.Primary, name)
		require.Equal(t, tc.want, v.readLeaseEnd, name)
	}
}

// The old primary stays published on its side, and a follower without the replication status cannot tell that it is fenced.
func TestLocksGiveNoReadLeaseBesideTheSuccessorOfASplitPair(t *testing.T) {
	timing, err := locks.Derive(locks.Settings{Interval: time.Second, Timeout: 2 * time.Second})
	require.NoError(t, err)
	m, now := sinceBeforeThePublication(lockMemory{timing: timing, servers: make([]LockServer, 2)}), time.Minute
	servesAfter := func(other sighting) (serves bool) {
		for range 10 {
			now += time.Second
			old := seen("s1", 7, 7, "lockstep", topology.No)
			old.server.SemiSync = topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1000 * time.Hour, WaitNoReplica: true,
				WaitPoint: "AFTER_SYNC"}
			old.row.Peer, old.row.Idle = locks.PeerDisagrees, 100*time.Millisecond
			for _, s := range []*sighting{&old, &other} {
				s.server.SentAt, s.row.SentAt, s.row.DoneAt = now, now, now
			}
			v := m.decide([]sighting{old, other}, now)
			serves = v.Primary == "s1" && readLeaseHolds(v.readLeaseEnd, now)
		}
		return serves
	}
	require.True(t, servesAfter(seen("s2", 8, 0, "lockstep", topology.Yes)))
	require.False(t, servesAfter(seen("s2", 8, 8, "lockstep", topology.No)))
}
