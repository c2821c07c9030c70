package leader

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
)

const defaultSettle = 10 * time.Second

// awaitLeader returns the next candidate that leads, and how long that took.
func (w *world) awaitLeader() (*candidate, time.Duration) {
	for began := w.now(); w.now() < began+time.Minute; time.Sleep(10 * time.Millisecond) {
		if i := slices.IndexFunc(w.candidates, func(c *candidate) bool { return c.Status().Leading }); i >= 0 {
			return w.candidates[i], w.now() - began
		}
	}
	require.FailNow(w.t, "nobody leads")
	return nil, 0
}

// pair starts a leader and a follower.
func (w *world) pair(oldLeader, oldFollower bool) (leader, follower *candidate) {
	leader = w.startAs(election.MajorityOfAll, oldLeader, untilCanceled)
	w.awaitLeader()
	follower = w.startAs(election.MajorityOfAll, oldFollower, untilCanceled)
	time.Sleep(defaultInterval / 4)
	return leader, follower
}

func TestCleanExitsHandOver(t *testing.T) {
	for _, c := range []struct {
		mode       election.Mode
		candidates int
		serverDown bool
	}{
		{election.MajorityOfAll, 6, false}, {election.MajorityOfAll, 6, true}, {election.MajorityOfRunning, 6, true},
		{election.MajorityOfAll, 200, false},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			virtual(t, func(t *testing.T, w *world) {
				w.roundTrip = 40 * time.Millisecond
				for range c.candidates {
					started := w.start(c.mode, untilCanceled)
					w.locked(func() { started.cut[0] = c.serverDown })
					time.Sleep(defaultInterval / time.Duration(c.candidates))
				}
				leader, _ := w.awaitLeader()
				for n := range 5 {
					time.Sleep(time.Duration(n) * defaultInterval / 3) // the first successor leaves at once
					leader.stop()
					next, took := w.awaitLeader()
					require.Less(t, took, 2*defaultInterval)
					require.NoError(t, <-leader.result)
					leader = next
				}
				time.Sleep(time.Minute)
				require.True(t, leader.Status().Leading, "the inherited votes last")
			})
		})
	}
}

func TestOtherExitsKeepTheWait(t *testing.T) {
	for name, fault := range map[string]func(leader *candidate){
		"crash":   func(l *candidate) { l.disconnectAll(); l.cut = [3]bool{true, true, true} },
		"freeze":  func(l *candidate) { l.hang = time.Minute },
		"restart": func(l *candidate) { l.disconnectAll() },
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, func(t *testing.T, w *world) {
				leader, _ := w.pair(false, false)
				w.locked(func() { fault(leader) })
				leader.stop()
				_, took := w.awaitLeader()
				require.GreaterOrEqual(t, took, defaultSettle)
			})
		})
	}
}

func TestRunLingersOnlyForASuccessor(t *testing.T) {
	for name, c := range map[string]struct {
		follower func(*candidate)
		mute     bool
		limit    time.Duration
	}{
		"has left": {follower: func(f *candidate) { f.stop(); require.NoError(t, <-f.result) }, limit: 2 * minPause},
		"is mute":  {follower: func(*candidate) {}, mute: true, limit: 2 * minPause},
		"hangs": {
			follower: func(f *candidate) { f.w.locked(func() { f.hang = time.Minute }) }, limit: 2*defaultInterval + defaultInterval/16,
		},
	} {
		t.Run("the follower "+name, func(t *testing.T) {
			virtual(t, func(t *testing.T, w *world) {
				leader, follower := w.pair(false, c.mute)
				c.follower(follower)
				began := w.now()
				leader.stop()
				require.NoError(t, <-leader.result)
				require.LessOrEqual(t, w.now()-began, c.limit)
			})
		})
	}
}

func TestAnOfferThatStaysDoesNotStopTheElection(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		stuck := &candidate{w: w, session: 99}
		stuck.Elector = w.start(election.MajorityOfAll, untilCanceled).Elector
		w.locked(func() { stuck.rows[0].SentAt, w.offers[0], w.owners = w.now()+time.Hour, stuck, [3]*candidate{} })
		_, took := w.awaitLeader()
		require.Less(t, took, defaultSettle+4*defaultInterval)
	})
}

func TestYieldingEndsWhileBoardsComeAndGo(t *testing.T) {
	first, second := board{session: 1, offer: 7}, board{session: 1, offer: 9}
	for _, rounds := range [][][]board{{{first, second}, {{}, second}}, {{{}, second}, {first, second}, {first, {}}, {{}, {}}}} {
		var s succession
		for n := range 20 {
			now := time.Duration(n) * modelTiming.Interval / 4
			s = s.step(modelTiming, rounds[n%len(rounds)], now, false, 1)
			require.Equal(t, now < 2*modelTiming.Interval, s.yields(now), "at %v", now)
		}
		s = s.step(modelTiming, []board{{}, {session: 1, offer: 10}}, time.Minute, false, 1)
		require.True(t, s.yields(time.Minute), "the next leader's offer counts")
	}
}

func TestFollowersKnowTheLeader(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		a, b := w.pair(true, false)
		require.Equal(t, Unnamed, b.Status().Leader)
		a.stop()
		time.Sleep(2 * defaultInterval)
		c := w.start(election.MajorityOfAll, untilCanceled)
		time.Sleep(defaultInterval)
		require.Empty(t, b.Status().Leader+c.Status().Leader, "a candidate that is settling does not lead")
		_, took := w.awaitLeader()
		require.GreaterOrEqual(t, took+3*defaultInterval, defaultSettle, "a mute leader does not hand over")
		time.Sleep(defaultInterval + defaultInterval/4)
		require.Equal(t, []string{b.identity, b.identity}, []string{b.Status().Leader, c.Status().Leader})
		w.locked(func() { c.cut = [3]bool{true, true} })
		time.Sleep(defaultInterval + minPause)
		require.Empty(t, c.Status().Leader, "one vote shows no leader")
	})
}

func TestGoexitEndsRun(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		a := w.start(election.MajorityOfAll, func(context.Context) error { runtime.Goexit(); return nil })
		time.Sleep(time.Minute)
		require.Len(t, a.result, 1)
		require.ErrorIs(t, <-a.result, errGoexit)
	})
}

// The model checks the decisions. This checks how Run puts them together, with faults in the middle of handovers.
func TestNeverTwoLeadersAcrossHandovers(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		w.roundTrip = 40 * time.Millisecond
		var leaders, overlaps, quick atomic.Int32
		var endedAt atomic.Int64
		start := func(mute bool) *candidate {
			return w.startAs(election.MajorityOfAll, mute, func(ctx context.Context) error {
				overlaps.Add(leaders.Add(1) - 1)
				if w.now()-time.Duration(endedAt.Load()) < 2*defaultInterval {
					quick.Add(1)
				}
				defer func() { leaders.Add(-1); endedAt.Store(int64(w.now())) }()
				defer time.Sleep(defaultTimeout / 2) // the promised time to stop
				return untilCanceled(ctx)
			})
		}
		all := []*candidate{start(true), start(false), start(false), start(false)}
		rng := rand.New(rand.NewPCG(1, 2))
		for range 150 {
			leader, _ := w.awaitLeader()
			leader.stop()
			if i := slices.Index(all, leader); i >= 0 {
				all[i] = start(leader.mute)
			}
			for range rng.IntN(5) {
				time.Sleep(time.Duration(rng.IntN(1500)) * time.Millisecond)
				c, server := append(all, leader)[rng.IntN(len(all)+1)], rng.IntN(3)
				w.locked(func() {
					switch rng.IntN(4) {
					case 0:
						c.cut[server] = true
					case 1:
						c.disconnect(server)
					case 2:
						c.disconnectAll()
					default:
						c.hang = time.Duration(rng.IntN(12000)) * time.Millisecond
					}
				})
			}
			time.Sleep(defaultInterval)
			w.locked(func() {
				for _, c := range w.candidates {
					c.cut, c.hang = [3]bool{}, 0
				}
			})
		}
		require.Zero(t, overlaps.Load())
		require.Greater(t, quick.Load(), int32(20))
	})
}
