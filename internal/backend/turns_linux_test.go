package backend

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
)

// giveUpOnEverything uses every kind of connection at once, and abandons them.
func giveUpOnEverything(t *testing.T, f *Fleet) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	var wg sync.WaitGroup
	fails := func(_ any, err error) {
		if err == nil {
			t.Error("a query of a stalled server succeeded")
		}
	}
	for _, purpose := range []allowance.Purpose{allowance.Operation, allowance.Safety, allowance.Check} {
		wg.Go(func() { fails(f.Look(allowance.For(ctx, purpose), "s1", "SELECT 1")) })
	}
	wg.Go(func() { fails(f.Scan(ctx, "s1", "SELECT 1")) })
	wg.Go(func() { fails(f.InspectLocks(ctx, "s1", Eviction{})) })
	wg.Go(func() { fails(nil, f.Lengthy(ctx, "s1", ping, 0)) })
	wg.Go(func() { fails(nil, f.probeWrite(ctx, "s1", ping, ping)) })
	wg.Go(func() { fails(nil, f.LogInAsReplica(ctx, "s1", "monitor", "", false, nil)) })
	wg.Go(func() { fails(nil, f.LogInThroughProxy(ctx, "s1")) })
	wg.Go(func() { fails(nil, f.prober("s1").timeLogin(ctx)) })
	wg.Go(func() { fails(logIn(ctx, f.prober("s1").srv)) }) // the lock connection
	wg.Wait()
}

func TestStalledServerGetsNoMoreThanTheAllowance(t *testing.T) {
	t.Parallel()
	const withoutPort = allowance.PerDaemon - 1
	for leads, most := range map[bool]int{false: withoutPort, true: withoutPort + allowance.Reserve} {
		s := fakedb.New(t, fakedb.Options{})
		f, _ := fleetOf(t, s)
		f.Lead(leads, "s1")
		s.Freeze()
		for range 5 {
			giveUpOnEverything(t, f)
		}
		require.LessOrEqual(t, s.Sessions(), most)

		s.Thaw()
		servers, _ := f.Observe(t.Context())
		require.True(t, servers[0].Up(), "the first probe finds the server again")
		_, err := f.Look(allowance.For(t.Context(), allowance.Check), "s1", "SELECT 1")
		require.NoError(t, err)
	}
}

func TestChecksShareARefusedLogin(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	f, _ := fleetOf(t, s)
	f.prober("s1").backoff.refused(ErrShut, f.cfg.Now(), 24*time.Hour)
	check := allowance.For(t.Context(), allowance.Check)
	_, err := f.Look(check, "s1", "SELECT 1")
	require.ErrorIs(t, err, ErrShut)
	require.NoError(t, f.Lengthy(t.Context(), "s1", ping, 0), "an operation does not back off")
	_, err = f.Look(check, "s1", "SELECT 1")
	require.NoError(t, err)
}

// withHungProbe returns a fleet whose last write probe still has its turn and its connection.
func withHungProbe(t *testing.T, s *fakedb.Server) *Fleet {
	t.Helper()
	f, _ := fleetOf(t, s)
	f.Lead(true, "s1")
	p := f.prober("s1")
	stuck, err := p.awaitTurn(t.Context(), allowance.WriteProbe)
	require.NoError(t, err)
	session, err := stuck.connect(t.Context())
	require.NoError(t, err)
	t.Cleanup(session.close)
	stuck.release()
	p.hungProbe.Store(&hungProbe{conn: session.net.counted, session: session.id})
	return f
}

// A full disk stalls the probe, and the process list fails too.
func TestWriteProbesGoOnWithoutTheProcessList(t *testing.T) {
	t.Parallel()
	const diskFull = 1021
	s := fakedb.New(t, fakedb.Options{})
	f := withHungProbe(t, s)
	s.Fail("SHOW PROCESSLIST", diskFull) // for watchWrite
	s.Fail("SHOW PROCESSLIST", diskFull)
	require.NoError(t, f.probeWrite(t.Context(), "s1", ping, ping))
}

func TestHungProbeCountsWhileClientsUseUpTheConnections(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	f := withHungProbe(t, s)
	s.SetMaxConnections(1)
	require.ErrorIs(t, f.probeWrite(t.Context(), "s1", ping, ping), ErrWriteStalled)
}

// A slow safety check may take the daemon beyond its allowance, but only on a server that has answered since.
func TestFrozenServerGetsNoOverdraft(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	f, _ := fleetOf(t, s)
	f.Observe(t.Context())
	p := f.prober("s1")
	s.Freeze()
	for range 2 {
		_, err := p.awaitTurn(t.Context(), allowance.Check)
		require.NoError(t, err)
	}
	time.Sleep(slowAfter(f.cfg.Timing.Timeout))
	const lockConnectionAndPort = allowance.PerDaemon - 1
	size := func() int {
		p.turns.SetPlan(allowance.PlanOf(true, true))
		return lockConnectionAndPort + p.sideLimit.Room()
	}
	f.Lead(true, "s2")
	require.Equal(t, allowance.PerDaemon+allowance.Reserve, size())

	s.Thaw()
	f.Observe(t.Context())
	f.Lead(true, "s2")
	require.Equal(t, allowance.PerDaemon+allowance.Reserve+1, size())
}
