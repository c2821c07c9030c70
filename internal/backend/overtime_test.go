package backend

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// lossyFleet holds the server locks of servers behind lossy links. Its clock moves only when the test says so.
type lossyFleet struct {
	*Fleet
	now atomic.Int64
}

func newLossyFleet(t *testing.T, password string, addresses ...string) *lossyFleet {
	t.Helper()
	timing, err := locks.Derive(locks.Settings{Interval: time.Minute, Timeout: 3 * time.Second})
	require.NoError(t, err)
	names, err := locks.NewNames("", "", locks.Agreement{Timing: timing})
	require.NoError(t, err)
	f := &lossyFleet{}
	f.pass(time.Hour)
	cfg := Config{Names: names, Timing: timing, Overtime: true, Now: func() time.Duration { return time.Duration(f.now.Load()) }, Wake: func() {}}
	for _, address := range addresses {
		cfg.Servers = append(cfg.Servers, Server{Name: address, Address: address, Votes: 1, User: "monitor", Password: password})
	}
	f.Fleet, err = New(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close(context.Background())) })
	for _, p := range f.probers {
		(*p.srv.recovered)()
		(*p.srv.recovered)()
	}
	f.answered(t)
	return f
}

func (f *lossyFleet) pass(d time.Duration) time.Duration { return time.Duration(f.now.Add(int64(d))) }

// answered lets a second pass, and waits for an answer of the first server from then.
func (f *lossyFleet) answered(t *testing.T) (server topology.Server, row locks.Row) {
	t.Helper()
	now := f.pass(time.Second)
	require.Eventually(t, func() bool {
		servers, rows := f.Observe(t.Context())
		server, row = servers[0], rows[0]
		return server.Up() && server.SentAt == now
	}, time.Minute, 10*time.Millisecond)
	return server, row
}

func (f *lossyFleet) take(t *testing.T, server string, kind ActionKind) {
	t.Helper()
	require.Eventually(t, func() bool {
		f.Observe(t.Context())
		return f.Do(t.Context(), []Action{{Server: server, Kind: kind}})[0].Result == Done
	}, time.Minute, 10*time.Millisecond)
}

// stall freezes servers, and waits until their probes hang.
func (f *lossyFleet) stall(t *testing.T, servers ...*fakedb.Server) {
	t.Helper()
	for _, s := range servers {
		s.Freeze()
		t.Cleanup(s.Thaw)
	}
	f.Observe(t.Context())
	for _, s := range servers {
		require.Eventually(t, func() bool { return f.prober(s.Addr()).probing.Load() }, time.Minute, time.Millisecond)
	}
}

func TestLateAnswerKeepsTheLockAndItsAge(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	f := newLossyFleet(t, "", s.Addr())
	f.take(t, s.Addr(), TakeServerLock)
	_, before := f.answered(t)

	sent := f.pass(time.Second)
	f.stall(t, s)
	done := f.pass(10 * time.Second)
	require.Never(t, func() bool { return !f.Rows()[0].Answered }, 3*f.cfg.Timing.Timeout/2, 10*time.Millisecond)
	s.Thaw()
	require.Eventually(t, func() bool { return f.Rows()[0].DoneAt == done }, time.Minute, time.Millisecond)
	row := f.Rows()[0]
	require.Equal(t, before.Session, row.Session)
	require.Equal(t, locks.Self, row.ServerLock.State)
	require.Equal(t, sent, row.SentAt, "the lease counts from the question")

	f.stall(t, s)
	f.pass(f.cfg.Timing.Lease - 10*time.Second)
	require.Eventually(t, func() bool { return !f.Rows()[0].Answered }, 20*time.Second, time.Millisecond, "the lease has ended")
	server, _ := f.probers[0].snapshot()
	require.Equal(t, topology.TimedOut, server.Evidence)
	require.False(t, server.PeerClosed)
}

func TestPublishingConnectionIsMuted(t *testing.T) {
	t.Parallel()
	primary, second, third := fakedb.New(t, fakedb.Options{}), fakedb.New(t, fakedb.Options{}), fakedb.New(t, fakedb.Options{})
	f := newLossyFleet(t, "", primary.Addr(), second.Addr(), third.Addr())
	for _, p := range f.probers {
		f.take(t, p.address, TakeServerLock)
	}
	f.take(t, primary.Addr(), TakePrimaryLock)
	f.stall(t, second, third)
	_, before := f.probers[0].snapshot()
	f.pass(f.cfg.Timing.Interval + f.cfg.Timing.Timeout*3/4)
	require.ErrorIs(t, f.Do(t.Context(), []Action{{Server: primary.Addr(), Kind: Verify}})[0].Err, errBusy)
	_, rows := f.Observe(t.Context())
	require.Equal(t, before.SentAt, rows[0].SentAt)

	// The clock stands still until the late answer has arrived, because that server's lease is about to end.
	second.Thaw()
	require.Eventually(t, func() bool {
		_, rows := f.Observe(t.Context())
		return rows[1].SentAt == f.cfg.Now()
	}, time.Minute, 10*time.Millisecond)
	_, row := f.answered(t)
	require.Equal(t, locks.Self, row.PrimaryLock.State)
}

func TestGlanceShowsWhatAFullProbeDoes(t *testing.T) {
	t.Parallel()
	s := testdb.New(t, testdb.Options{ExtraArgs: testdb.SemiSyncArgs()})
	s.MustExec(t, "SET GLOBAL read_only=0")
	leader, follower := newLossyFleet(t, testdb.MonitorPassword, s.Addr()), newLossyFleet(t, testdb.MonitorPassword, s.Addr())
	leader.take(t, s.Addr(), TakeServerLock)
	leader.take(t, s.Addr(), TakePrimaryLock)
	// glances reports whether a glance would be taken for the next probe. The job orders this after the last one.
	glances := func(f *lossyFleet) bool {
		f.Do(t.Context(), []Action{{Server: s.Addr(), Kind: Verify}})
		p := f.probers[0]
		p.slowAt = f.cfg.Now()
		tables, err := p.glance(t.Context(), p.brief())
		require.NoError(t, err)
		f.Do(t.Context(), []Action{{Server: s.Addr(), Kind: Verify}})
		return tables != nil
	}
	want, wantRow := follower.answered(t)
	require.True(t, glances(follower))
	got, row := follower.answered(t)
	want.SentAt, want.DoneAt, want.SeenAt, want.LockSentAt = got.SentAt, got.DoneAt, got.SeenAt, got.LockSentAt
	require.Equal(t, want, got)
	require.True(t, row.Published())
	require.Positive(t, row.Idle)
	require.Equal(t, wantRow.Statement, row.Statement)
	leader.Pledge(leader.cfg.Now() + time.Hour)
	require.True(t, glances(leader))
	_, row = follower.answered(t)
	require.True(t, row.Pledged)
	leader.Pledge(0)
	require.True(t, glances(leader))
	_, row = follower.answered(t)
	require.False(suite.Safety(t), row.Pledged, "a glance renews the vote, and must therefore release the pledge")

	leader.take(t, s.Addr(), ReleaseAll)
	require.False(suite.Safety(t), glances(follower), "the lock has changed hands")
	follower.answered(t)
	s.MustExec(t, "SET GLOBAL read_only=1")
	require.False(suite.Safety(t), glances(follower), "the server is read-only")
	s.MustExec(t, "SET GLOBAL read_only=0")
	require.True(t, glances(follower))
	s.MustExec(t, s.ChangeSource("127.0.0.1", s.Port())) // its IO thread fails, and its SQL thread goes on
	s.MustExec(t, "START REPLICA")
	got, _ = follower.answered(t)
	require.Len(t, got.Replication, 1)
}

// A hold that stayed announced would keep the secondary's clients waiting, after a rollback or when the server is promoted again.
func TestBriefProbesDoNotKeepAnEndedDrain(t *testing.T) {
	t.Parallel()
	s := testdb.New(t, testdb.Options{})
	leader, secondary := newLossyFleet(t, testdb.MonitorPassword, s.Addr()), newLossyFleet(t, testdb.MonitorPassword, s.Addr())
	leader.take(t, s.Addr(), TakeServerLock)
	leader.Announce(presence.Announcement{Instance: 1, Name: "m1"})
	secondary.Announce(presence.Announcement{Instance: 2, Name: "m2"})
	phaseAfter := func(announced presence.Phase) presence.Phase {
		leader.Report([]presence.Status{{Known: true, Phase: announced}})
		for range 4 {
			leader.answered(t)
			secondary.answered(t)
		}
		peers := secondary.Rosters()[0].Peers
		require.Len(t, peers, 1)
		return peers[0].Status.Phase
	}
	require.Equal(t, presence.Hold, phaseAfter(presence.Hold))
	for _, f := range []*lossyFleet{leader, secondary} {
		f.Do(t.Context(), []Action{{Server: s.Addr(), Kind: Verify}}) // the job orders this after the last probe
		f.probers[0].slowAt = f.cfg.Now()
	}
	require.Equal(t, presence.NoDrain, phaseAfter(presence.NoDrain))
}
