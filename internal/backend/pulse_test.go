package backend

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestLatePulseWakesTheEngine(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	f, wake := fleetOf(t, s)
	s.Hang("DO 0")
	f.Pulse("s1", 10*time.Millisecond)
	select {
	case <-wake:
	case <-time.After(time.Minute):
		t.Fatal("no tick was started")
	}
	woken := f.cfg.Now()
	require.Eventually(t, func() bool {
		for len(wake) > 0 {
			<-wake
		}
		server, _ := f.prober("s1").snapshot()
		return server.PingedAt > woken
	}, time.Minute, time.Millisecond, "a new connection is answered")
	hung := f.pulse
	f.Pulse("", 0)
	require.Nil(t, f.pulse)
	require.Eventually(t, hung.ended.Load, time.Minute, time.Millisecond)
}

func TestPulseReconnectsInTheNextTick(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	f, _ := fleetOf(t, s)
	s.Fail("DO 0", 1927)
	f.Pulse("s1", time.Hour)
	first := f.pulse
	require.Eventually(t, first.ended.Load, time.Minute, time.Millisecond)
	f.Pulse("s1", time.Hour)
	second := f.pulse
	require.NotSame(t, first, second)
	f.Pulse("s1", time.Hour)
	require.Same(t, second, f.pulse)
}

func TestPulseReportsAShutdown(t *testing.T) {
	t.Parallel()
	for code, shutDown := range map[uint16]bool{1053: true, 1927: false} {
		s := fakedb.New(t, fakedb.Options{})
		f, wake := fleetOf(t, s)
		s.Fail("DO 0", code)
		f.Pulse("s1", time.Hour)
		require.Eventually(t, f.pulse.ended.Load, time.Minute, time.Millisecond)
		require.Equal(t, shutDown, len(wake) > 0)

		at, p := f.prober("s1").shutDownAt.Load(), newProber(f, Server{})
		p.shutDownAt.Store(at)
		for after, want := range map[time.Duration]bool{-time.Second: shutDown, time.Millisecond: shutDown, shutdownSpread: false} {
			p.server.SeenAt = time.Duration(at) + after
			server, _ := p.snapshot()
			require.Equal(t, want, server.ShutDown, "the last answer came %v after error %d", after, code)
		}
	}
}

func TestStatementThatTimesOutCountsAsAProbeOnlyIfPingsDoToo(t *testing.T) {
	t.Parallel()
	const began, now = 10 * time.Second, 13 * time.Second
	for name, x := range map[string]struct {
		openSince, silentSince time.Duration
		err                    error
	}{
		"pings are answered":    {0, 0, context.DeadlineExceeded},
		"a ping is under way":   {now - time.Second, 0, context.DeadlineExceeded},
		"frozen before it":      {began - time.Second, began, context.DeadlineExceeded},
		"frozen during it":      {began + time.Second, began + time.Second, context.DeadlineExceeded},
		"the monitor has ended": {began, 0, context.Canceled},
	} {
		f := &Fleet{cfg: Config{Now: func() time.Duration { return now }, Wake: func() {}}}
		f.cfg.Timing.Timeout = 2 * time.Second
		p := newProber(f, Server{})
		p.pingOpenSince.Store(int64(x.openSince))
		p.noteSilence(Action{Kind: Execute}, began, x.err)
		require.Equal(t, x.silentSince != 0, p.server.Evidence == topology.TimedOut, name)
		require.Equal(t, x.silentSince, p.server.SentAt, name)
	}
}

func TestOverduePingDatesWhatReplicasHaveReceived(t *testing.T) {
	t.Parallel()
	replica := fakedb.New(t, fakedb.Options{})
	replica.SetReplication(fakedb.Replication{Host: "primary", Port: 3306, IOPos: "0-1-1"})
	f, _ := fleetOf(t, replica)
	first, _ := f.Observe(t.Context())
	replica.SetReplication(fakedb.Replication{Host: "primary", Port: 3306, IOPos: "0-1-2"})

	(&pulse{server: newProber(f, Server{})}).probeOthers()
	var probed topology.Server
	require.Eventually(t, func() bool {
		probed, _ = f.prober("s1").snapshot()
		return probed.SentAt > first[0].SentAt
	}, f.cfg.Timing.Interval, time.Millisecond)

	later, _ := f.Observe(t.Context())
	require.Equal(t, probed.SentAt, later[0].ReceivedAt)
}
