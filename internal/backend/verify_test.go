package backend

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/util/boottime"
	"github.com/lockstep-ha/lockstep/locks"
)

// distantHolder holds the lock of a server that counts as distant.
type distantHolder struct {
	*prober
	t       *testing.T
	db      *fakedb.Server
	session uint64
}

func newDistantHolder(t *testing.T) *distantHolder {
	t.Helper()
	db := fakedb.New(t, fakedb.Options{})
	timing, err := locks.Derive(locks.Settings{Interval: 2 * time.Minute, Timeout: 2 * time.Minute}) // nothing expires
	require.NoError(t, err)
	names, err := locks.NewNames("", "", locks.Agreement{Timing: timing})
	require.NoError(t, err)
	f, err := New(Config{
		Servers: []Server{{Name: "s1", Address: db.Addr(), Votes: 1, User: "monitor"}},
		Names:   names, Timing: timing, Now: boottime.Now, Wake: func() {},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close(context.Background())) })
	_, rows := f.Observe(t.Context())
	h := &distantHolder{f.prober("s1"), t, db, rows[0].Session}
	require.Equal(t, Done, h.send(TakeServerLock, "").Result)
	f.Observe(t.Context())
	h.distant.Store(true)
	return h
}

func (h *distantHolder) send(kind ActionKind, sql string) Outcome {
	return h.f.Do(h.t.Context(), []Action{{Server: "s1", Kind: kind, SQL: sql, Session: h.session, Limit: time.Minute}})[0]
}

func (h *distantHolder) verifyWithin(maxAge time.Duration) Outcome {
	return h.f.Do(h.t.Context(), []Action{{Server: "s1", Kind: Verify, MaxAge: maxAge}})[0]
}

// alterCheck keeps the last check reusable for the whole test, and lets time pass on the server only.
func (h *distantHolder) alterCheck(frozenFor time.Duration) lockCheck {
	c := *h.lastCheck.Load()
	c.DoneAt, c.serverTime = c.DoneAt+time.Hour, c.serverTime.Add(-frozenFor)
	h.lastCheck.Store(&c)
	return c
}

func TestProbeVerifiesTheLock(t *testing.T) {
	t.Parallel()
	h := newDistantHolder(t)
	probe := h.alterCheck(0)
	require.Equal(t, probe.SentAt, h.verifyWithin(time.Hour).SentAt, "the lease counts from the probe")
	require.NoError(t, h.send(Execute, "DO 0").Err)

	h.alterCheck(h.f.cfg.Timing.Lease)
	require.Equal(t, Done, h.verifyWithin(time.Hour).Result)
	h.f.Observe(t.Context())
	require.ErrorIs(t, h.send(Execute, "DO 0").Err, ErrNotHeld, "so does the guard, and a later probe does not extend it")

	probe = h.alterCheck(0)
	require.Greater(t, h.verifyWithin(0).SentAt, probe.SentAt)
	require.NoError(t, h.send(Execute, "DO 0").Err)

	h.alterCheck(0)
	require.Equal(t, Done, h.send(ReleaseAll, "").Result)
	require.Equal(t, NotDone, h.verifyWithin(time.Hour).Result)
	require.Nil(t, h.lastCheck.Load())
}

func TestCheckEndsWithItsSession(t *testing.T) {
	t.Parallel()
	h := newDistantHolder(t)
	h.db.Stop()
	require.Eventually(t, func() bool {
		h.f.Observe(t.Context())
		return h.lastCheck.Load() == nil
	}, time.Minute, time.Millisecond)
}

func TestAsideReportsALateSuccess(t *testing.T) {
	t.Parallel()
	h := newDistantHolder(t)
	h.db.Freeze()
	o := h.f.Do(t.Context(), []Action{{Server: h.srv.Name, Kind: Aside, SQL: "DO 0", Limit: time.Minute, Patience: time.Millisecond}})[0]
	succeeded := func() bool {
		select {
		case <-o.Succeeded:
			return true
		default:
			return false
		}
	}
	require.Equal(t, ResultUnknown, o.Result)
	require.False(t, succeeded())
	h.db.Thaw()
	require.Eventually(t, succeeded, time.Minute, time.Millisecond)
}
