package forward

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/monitor"
)

func readLease(d time.Duration) change {
	return func(v *monitor.View) { v.ReadLeaseMS = new(d.Milliseconds()) }
}

func TestRequestsWaitForTheReadLease(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.see(readLease(time.Second))
		c := r.logIn(Write, "s1")
		time.Sleep(time.Second)
		r.send(c, "first")
		time.AfterFunc(time.Second, func() { r.see(readLease(time.Second)) })
		require.Equal(t, "first", r.read(c))
		require.Equal(t, 2*time.Second, r.now())

		time.Sleep(time.Second)
		r.send(c, "second")
		r.requireClosed(c)
		require.Equal(t, 2*time.Second+lease, r.now(), "nothing is closed before the view expires")
		require.Len(t, frame(1, "first"), int(r.received.Load()))
	})
}

func TestNewConnectionsWaitForTheReadLease(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.see(readLease(0), func(v *monitor.View) { v.ValidForMS, v.Servers = time.Hour.Milliseconds(), v.Servers[:1] })
		r.logIn(Read, "s1")
		require.Zero(t, r.now(), "the read port may be behind by lag_limit")
		require.Contains(t, r.read(r.open(Write)), "no replica confirms that the primary has not been replaced")
		require.Equal(t, 15*time.Second, r.now())
	})
}

func TestReadPortLeavesAnOutdatedPrimary(t *testing.T) {
	v, open := view(), route{openUntil: lease, keepUntil: lease}
	current := readRoute(open, open, v, v.Servers[0], replica.Reads{For: time.Second, Primary: true}, 0)
	require.Equal(t, route{openUntil: time.Second, keepUntil: lease, fallback: true}, current)
	require.Zero(t, readRoute(open, open, v, v.Servers[0], replica.Reads{Primary: true, Outdated: true}, 0))
}
