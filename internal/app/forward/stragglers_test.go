package forward

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor"
)

const (
	testPatience = 6 * time.Second
	insert       = "?INSERT INTO t (a, b) VALUES (1, 2)"
)

// changingState answers for all connections of the rig after a delay, and fails while it has no state.
type changingState struct {
	atomic.Pointer[SessionState]
	delay time.Duration
}

func (c *changingState) Read(context.Context, []uint32) (map[uint32]SessionState, error) {
	time.Sleep(c.delay)
	if state := c.Load(); state != nil {
		return map[uint32]SessionState{0: *state}, nil
	}
	return nil, errors.New("no answer")
}

func (*changingState) Close() error { return nil }

func lasting(v *monitor.View) { longLease(v); v.ValidForMS = time.Hour.Milliseconds() }

// patientClient connects to a write port with switchover_timeout set.
func (r *rig) patientClient(state *SessionState) (net.Conn, *changingState) {
	server := new(changingState)
	server.Store(state)
	r.answerWith(server)
	s := *r.settings.Load()
	s.SwitchoverTimeout = testPatience
	r.Configure(s)
	r.see(lasting)
	return r.logIn(Write, "s1"), server
}

func (r *rig) exchange(c net.Conn, request string) {
	r.send(c, request)
	require.Equal(r.t, request, r.read(c))
}

// drainedAt waits until the port lets the switchover go on.
func (r *rig) drainedAt() time.Duration {
	for synctest.Wait(); r.traffic().Drained == "" && r.now() < time.Minute; synctest.Wait() {
		time.Sleep(time.Millisecond)
	}
	return r.now()
}

func TestSwitchoverEndsWithTheLastTransaction(t *testing.T) {
	for _, afterCommit := range []Activity{Idle, WasReading} {
		for _, delay := range []time.Duration{0, 3 * catchTime} {
			virtual(t, func(t *testing.T, r *rig) {
				c, server := r.patientClient(&SessionState{Activity: InTransaction})
				server.delay = delay
				r.exchange(c, "?BEGIN")
				r.exchange(c, insert)
				r.see(holding, lasting)
				time.Sleep(2 * time.Second)
				require.Empty(t, r.traffic().Drained)
				synctest.Wait()
				server.Store(&SessionState{Activity: afterCommit})
				r.exchange(c, "?COMMIT")
				answeredAt := r.now()
				r.requireClosed(c)
				require.Equal(t, answeredAt, r.drainedAt(), "the pool must not begin another transaction")
			})
		}
	}
}

func TestSlowServerLetsNoFurtherSlowTransactionBegin(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		c, server := r.patientClient(&SessionState{Activity: Idle})
		server.delay = 3 * catchTime
		r.exchange(c, "?BEGIN")
		r.exchange(c, insert)
		r.see(holding, lasting)
		time.Sleep(monitor.DrainTime - lastCall)
		r.exchange(c, "?COMMIT")
		answeredAt := r.now()
		r.requireClosed(c)
		require.Equal(t, answeredAt, r.now())
	})
}

func TestHowLongASwitchoverWaits(t *testing.T) {
	for name, c := range map[string]struct {
		state *SessionState
		want  time.Duration
	}{
		"a young transaction":          {&SessionState{Activity: InTransaction}, presence.MaxDrain},
		"a statement":                  {&SessionState{Activity: Busy, Running: true}, testPatience},
		"a lock holder's statement":    {&SessionState{Activity: Holding, Running: true}, testPatience},
		"a transaction after its wait": {&SessionState{Activity: InTransaction, Age: testPatience}, monitor.DrainTime},
		"a lock holder":                {&SessionState{Activity: Holding}, monitor.DrainTime},
		"a wait for a lock":            {&SessionState{Activity: Queued, Running: true}, monitor.DrainTime},
		"a server that does not tell":  {nil, monitor.DrainTime + surveyEvery},
	} {
		virtual(t, func(t *testing.T, r *rig) {
			client, _ := r.patientClient(c.state)
			r.see(holding, lasting)
			require.InDelta(t, c.want, r.drainedAt(), float64(surveyEvery), name)

			sent := r.stats[Write].toServer.Load()
			r.send(client, insert)
			time.Sleep(time.Second)
			require.Equal(t, sent, r.stats[Write].toServer.Load(), "%s: it ends between two statements", name)
			require.Equal(t, "s1", r.traffic().Drained, name)
			r.see(lasting)
			require.Equal(t, insert, r.read(client), "%s: it survives an undone switchover", name)
		})
	}
}

func TestStragglerMayStillCommit(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		c, _ := r.patientClient(&SessionState{Activity: InTransaction, Age: time.Hour})
		r.see(holding, lasting)
		at := r.drainedAt()
		r.exchange(c, "?UNLOCK TABLES")
		r.exchange(c, "?COMMIT")
		require.Equal(t, at, r.now())
	})
}

func TestEncryptedTransactionWithoutATableIsAwaited(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		c, _ := r.patientClient(&SessionState{Activity: Idle})
		r.links[target{Write, "s1"}].drainer.list()[0].flow.encrypt([]byte{recordData, 3, 3, 0, 1, 0})
		r.see(holding, lasting)
		for _, word := range []string{"START TRANSACTION", "prepare", "execute", "COMMIT"} {
			time.Sleep(700 * time.Millisecond)
			request := message(word, overheadTLS13)
			_, err := c.Write(request)
			require.NoError(t, err, word)
			_, err = io.ReadFull(c, request)
			require.NoError(t, err, word)
		}
		require.Equal(t, r.now(), r.drainedAt())
	})
}

func TestStatementOfTheSizeOfABeginDoesNotKeepAConnection(t *testing.T) {
	var b bracket
	b.request(0, begin)
	require.True(t, b.open(unseenTime-1))
	require.False(t, b.open(unseenTime))
	for range maxBegins {
		b.request(0, otherCommand)
		b.request(0, begin)
	}
	require.False(t, b.open(0))
}

func TestRestartLeavesSlowTransactionsMostOfItsTime(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		c, server := r.patientClient(nil)
		server.Store(&SessionState{Activity: InTransaction})
		r.exchange(c, "?BEGIN")
		r.wg.Go(r.Drain)
		time.Sleep(1500 * time.Millisecond)
		synctest.Wait()
		server.Store(&SessionState{Activity: Idle})
		r.exchange(c, "?COMMIT")
		r.requireClosed(c)
		require.Equal(t, 1500*time.Millisecond, r.now(), "another such transaction would be cut")
	})
}

func TestWaitingClientsOutlastTheDrain(t *testing.T) {
	require.Equal(t, 10*time.Second, (&Settings{SwitchoverTimeout: time.Hour, Hold: time.Hour}).patience())
	require.Equal(t, 2*time.Second, (&Settings{SwitchoverTimeout: time.Hour, Hold: 4 * time.Second}).patience())
}

// Each client repeats its requests every 2 ms, faster than the server answers the port.
func TestBusyClientDoesNotProlongASwitchover(t *testing.T) {
	for name, c := range map[string]struct {
		activity Activity
		requests []string
		within   time.Duration
	}{
		"a lock holder":           {Holding, []string{insert}, monitor.DrainTime + 2*surveyEvery},
		"a reader that is pinged": {WasReading, []string{"?", insert, "?COMMIT"}, catchTime},
		"query attributes":        {WasReading, []string{insert, "???ROLLBACK"}, monitor.DrainTime},
		"a pool":                  {Idle, []string{"?BEGIN", insert, "?COMMIT"}, monitor.DrainTime - lastCall},
	} {
		virtual(t, func(t *testing.T, r *rig) {
			client, server := r.patientClient(&SessionState{Activity: c.activity})
			server.delay = 5 * time.Millisecond
			r.see(holding, lasting)
			r.wg.Go(func() {
				for i := 0; ; i++ {
					time.Sleep(2 * time.Millisecond)
					_, _ = client.Write(frame(1, c.requests[i%len(c.requests)]))
					if _, err := readPacket(client); err != nil {
						return
					}
				}
			})
			require.Less(t, r.drainedAt(), c.within, name)
		})
	}
}
