package backend

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/util/boottime"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// fleetOf makes a fleet of one fake server.
func fleetOf(t *testing.T, s *fakedb.Server) (*Fleet, chan struct{}) {
	t.Helper()
	return fleetAt(t, s.Addr(), "monitor", "")
}

func fleetAt(t *testing.T, address, user, password string) (*Fleet, chan struct{}) {
	t.Helper()
	timing, err := locks.Derive(locks.Settings{Interval: 10 * time.Second, Timeout: 5 * time.Second})
	require.NoError(t, err)
	names, err := locks.NewNames("", "", locks.Agreement{Timing: timing})
	require.NoError(t, err)
	wake := make(chan struct{}, 16)
	f, err := New(Config{
		Servers: []Server{{Name: "s1", Address: address, Votes: 1, User: user, Password: password}},
		Names:   names, Timing: timing, Now: boottime.Now, Wake: func() { wake <- struct{}{} },
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close(context.Background())) })
	return f, wake
}

func TestGaleraIsRefused(t *testing.T) {
	s := fakedb.New(t, fakedb.Options{})
	s.SetVariable("wsrep_on", "ON")
	f, _ := fleetOf(t, s)
	servers, rows := f.Observe(t.Context())
	require.Equal(t, topology.Unsupported, servers[0].Evidence, servers[0].Detail)
	require.Contains(t, servers[0].Detail, "Galera")
	require.False(t, rows[0].Answered)
}

func TestLostSessionLosesItsLocks(t *testing.T) {
	s := fakedb.New(t, fakedb.Options{})
	f, wake := fleetOf(t, s)
	take := func() Result {
		return f.Do(t.Context(), []Action{{Server: "s1", Kind: TakeServerLock}})[0].Result
	}
	f.Observe(t.Context())
	require.Equal(t, Done, take())
	_, rows := f.Observe(t.Context())
	require.Equal(t, locks.Self, rows[0].ServerLock.State)

	// The server ends the session: the engine is woken, long before its interval.
	require.True(t, s.Kill(uint32(rows[0].Session)))
	<-wake
	_, after := f.Observe(t.Context())
	require.NotEqual(t, rows[0].Session, after[0].Session)
	require.Equal(t, locks.Free, after[0].ServerLock.State, "a new session starts from nothing")
	require.Equal(t, Done, take())
	require.Equal(t, Done, f.Do(t.Context(), []Action{{Server: "s1", Kind: TakePrimaryLock}})[0].Result)
	require.Equal(t, Done, f.Do(t.Context(), []Action{{Server: "s1", Kind: ReleaseAll}})[0].Result)
	_, after = f.Observe(t.Context())
	require.Equal(t, locks.Free, after[0].ServerLock.State)
	require.Equal(t, locks.Free, after[0].PrimaryLock.State)
}

// TestStandstillWhileAConnectionIsDropped: what was sent last was not sent earlier because
// this process stood still after it had read the clock.
func TestStandstillWhileAConnectionIsDropped(t *testing.T) {
	s := fakedb.New(t, fakedb.Options{})
	f := &Fleet{cfg: Config{Now: func() time.Duration {
		now := boottime.Now()
		time.Sleep(300 * time.Millisecond)
		return now
	}}}
	p := newProber(f, Server{Name: "s1", Address: s.Addr(), User: "monitor"})
	var err error
	p.sess, err = openSession(t.Context(), p.srv, time.Minute, "")
	require.NoError(t, err)
	before := boottime.Now()
	_, err = p.sess.Query(t.Context(), "SELECT CONNECTION_ID()")
	require.NoError(t, err)
	require.GreaterOrEqual(t, p.drop(), before)
}

// TestLostAnswerNamesItsConnection: the server may go on with the statements there.
func TestLostAnswerNamesItsConnection(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	f, _ := fleetOf(t, s)
	for last := uint64(0); last < 5; {
		f.Observe(t.Context())
		row := f.Rows()[0]
		id := row.Session
		if !row.Answered || id == last {
			continue // it connects anew
		}
		last = id
		s.Hang("SELECT 4711")
		const limit = 100 * time.Millisecond
		o := f.Do(t.Context(), []Action{{Server: "s1", Kind: Ask, SQL: "SELECT 4711", Limit: limit, Patience: limit}})[0]
		require.Equal(t, ResultUnknown, o.Result)
		require.Equal(t, id, o.Session, "%v", o.Err)
	}
}
