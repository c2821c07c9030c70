package leader_test

import (
	"bytes"
	"context"
	"net"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election/leader"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
)

// These tests have the real connections and statements, with the default timing.
const (
	ms       = time.Millisecond
	interval = 2 * time.Second
	settle   = 10 * time.Second
)

// delay returns the round trip of a packet to a server.
type delay func(server int, packet []byte) time.Duration

func near(int, []byte) time.Duration { return ms }

// delayedConn holds back the answers. As on a network, closing the connection ends the wait.
type delayedConn struct {
	net.Conn
	server int
	delay  delay
	closed context.Context
	close  context.CancelFunc
}

func (c delayedConn) Write(b []byte) (int, error) {
	select {
	case <-time.After(c.delay(c.server, b)):
	case <-c.closed.Done():
	}
	return c.Conn.Write(b)
}

func (c delayedConn) Close() error {
	c.close()
	return c.Conn.Close()
}

// delayed starts a candidate. terms receives the context of each term, and stop waits for Run.
func delayed(t *testing.T, cluster *monitortest.Cluster, mute bool, d delay) (terms chan context.Context, stop func()) {
	cfg := cluster.LeaderConfig("jobs")
	cfg.Interval, cfg.Timeout = 0, 0
	cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := cluster.Dial(ctx, network, address)
		closed, cancel := context.WithCancel(context.Background())
		server := slices.IndexFunc(cfg.Servers, func(s leader.Server) bool { return s.Address == address })
		return delayedConn{conn, server, d, closed, cancel}, err
	}
	e, err := leader.New(cfg)
	require.NoError(t, err)
	if mute {
		leader.Mute(e)
	}
	ctx, cancel := context.WithCancel(t.Context())
	terms, ended := make(chan context.Context, 10), make(chan struct{})
	go func() {
		defer close(ended)
		err = e.Run(ctx, func(ctx context.Context) error { terms <- ctx; <-ctx.Done(); return nil })
	}()
	return terms, func() { cancel(); <-ended; require.NoError(t, err) }
}

// keepsLease reports whether a term outlasts delays that begin just after a probe. d gets the time since they began.
func keepsLease(t *testing.T, mute bool, d func(since time.Duration) time.Duration) (kept bool) {
	synctest.Test(t, func(t *testing.T) {
		cluster := monitortest.NewCluster(3)
		defer cluster.Close()
		var from, probed atomic.Pointer[time.Time]
		terms, stop := delayed(t, cluster, mute, func(_ int, packet []byte) time.Duration {
			if at := from.Load(); at != nil && time.Since(*at) >= 0 {
				return max(ms, d(time.Since(*at)))
			}
			if bytes.Contains(packet, []byte("lockstep_unused:")) {
				probed.Store(new(time.Now()))
			}
			return ms
		})
		defer stop()
		term := <-terms
		time.Sleep(interval * 3 / 2)
		from.Store(new(probed.Load().Add(interval + ms/2)))
		time.Sleep(2 * settle)
		kept = term.Err() == nil
	})
	return kept
}

func TestSignalsCostNoLease(t *testing.T) {
	for name, d := range map[string]func(since time.Duration) time.Duration{
		"every query takes 1.4 s":     func(time.Duration) time.Duration { return 1400 * ms },
		"every query takes 1.7 s":     func(time.Duration) time.Duration { return 1700 * ms },
		"every query takes 2.1 s":     func(time.Duration) time.Duration { return 2100 * ms },
		"the servers stall for 3.5 s": func(since time.Duration) time.Duration { return 3500*ms - since },
		"they stall for 4.2 s, and then for 2.1 s": func(since time.Duration) time.Duration {
			if since > 4100*ms && since < 4500*ms {
				return 2100 * ms
			}
			return 4200*ms - since
		},
	} {
		t.Run(name, func(t *testing.T) {
			require.True(t, keepsLease(t, true, d), "the delay is too long even without signals")
			require.True(t, keepsLease(t, false, d))
		})
	}
}

// cleanExit stops a leader so long after its follower has started. It returns when the follower leads, and when Run returns.
func cleanExit(t *testing.T, mute bool, after time.Duration, ofLeader, ofFollower delay) (takeover, linger time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		cluster := monitortest.NewCluster(3)
		defer cluster.Close()
		first, stop := delayed(t, cluster, mute, ofLeader)
		<-first
		time.Sleep(interval / 3)
		second, stopSecond := delayed(t, cluster, mute, ofFollower)
		defer stopSecond()
		time.Sleep(after)
		began, lingered := time.Now(), make(chan time.Duration)
		go func() { stop(); lingered <- time.Since(began) }()
		<-second
		takeover, linger = time.Since(began), <-lingered
	})
	return takeover, linger
}

// late delays the first packet to each server that matches a pattern.
func late(pattern string, by time.Duration) delay {
	matches := regexp.MustCompile(pattern).Match
	var seen [3]atomic.Bool
	return func(server int, packet []byte) time.Duration {
		if matches(packet) && !seen[server].Swap(true) {
			return by
		}
		return ms
	}
}

// phases cover an interval.
var phases = []time.Duration{8100 * ms, 8600 * ms, 9100 * ms, 9600 * ms}

func TestHandoverLeavesOutADistantServer(t *testing.T) {
	for _, c := range []struct {
		server    int
		roundTrip time.Duration
	}{{0, 500 * ms}, {2, 300 * ms}} {
		d := func(server int, _ []byte) time.Duration {
			if server == c.server {
				return c.roundTrip
			}
			return ms
		}
		for _, after := range phases {
			takeover, linger := cleanExit(t, false, after, d, d)
			require.Less(t, takeover, 2*interval, "%v after %v", c, after)
			require.Less(t, linger, interval+interval/2, "%v after %v", c, after)
		}
	}
}

func TestAFailedHandoverCostsAboutAnInterval(t *testing.T) {
	far := func(int, []byte) time.Duration { return 400 * ms }
	for name, delays := range map[string]func() (ofLeader, ofFollower delay){
		"both are distant":        func() (delay, delay) { return far, far },
		"the leader is distant":   func() (delay, delay) { return far, near },
		"the follower is distant": func() (delay, delay) { return near, far },
		"the claim is too late":   func() (delay, delay) { return near, late("AS ungranted", 2100*ms) }, // it lives 2.04 s
	} {
		t.Run(name, func(t *testing.T) {
			var with, without time.Duration
			for _, after := range phases {
				ofLeader, ofFollower := delays()
				takeover, linger := cleanExit(t, false, after, ofLeader, ofFollower)
				plain, _ := cleanExit(t, true, after, ofLeader, ofFollower)
				require.Less(t, linger, 2*interval+interval/8, "after %v", after)
				with, without = max(with, takeover), max(without, plain)
			}
			require.Less(t, with, without+interval+interval/4)
		})
	}
}

func TestHandoverOutlastsAnUnansweredExchange(t *testing.T) {
	for name, delays := range map[string]func() (ofLeader, ofFollower delay){
		"offer": func() (delay, delay) { return late("AS nonce", 800*ms), near },
		"claim": func() (delay, delay) { return near, late("AS ungranted", 800*ms) },
		"grant": func() (delay, delay) { return late("_g[0-9a-f]{16}", 800*ms), near },
	} {
		t.Run(name, func(t *testing.T) {
			for _, after := range phases {
				ofLeader, ofFollower := delays()
				takeover, _ := cleanExit(t, false, after, ofLeader, ofFollower)
				require.Less(t, takeover, 2*interval, "after %v", after)
			}
		})
	}
}
