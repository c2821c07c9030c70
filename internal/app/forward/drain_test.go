package forward

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// sameActivity answers for all connections of the rig, whose ID is zero.
type sameActivity func() Activity

func (a sameActivity) Read(context.Context, []uint32) (map[uint32]SessionState, error) {
	activity := a()
	return map[uint32]SessionState{0: {Activity: activity, Running: activity == Busy}}, nil
}

func (sameActivity) Close() error { return nil }

func (r *rig) activity(a sameActivity) { r.answerWith(a) }

func (r *rig) answerWith(a ActivityReader) {
	s := *r.settings.Load()
	s.ReadActivities = func(string) (ActivityReader, error) { return a, nil }
	r.Configure(s)
}

func idle() Activity { return Idle }

func holding(v *monitor.View) { v.Drain = &monitor.DrainView{Server: "s1", Hold: true} }

func TestSwitchoverClosesIdleAndHoldsNewConnections(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.activity(idle)
		r.see()
		c := r.logIn(Write, "s1")
		r.see(holding)
		require.Empty(t, r.traffic().Drained)
		r.requireClosed(c)
		require.Equal(t, monitor.DrainTime-lastCall, r.now())
		require.Equal(t, "s1", r.traffic().Drained)
		time.AfterFunc(time.Second, func() { r.see(promoted) })
		r.logIn(Write, "s2")
	})
}

func TestUndoneSwitchoverKeepsALongTransaction(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.activity(func() Activity { return InTransaction })
		r.see()
		c := r.logIn(Write, "s1")
		r.see(holding)
		r.send(c, "INSERT")
		require.Equal(t, "INSERT", r.read(c))
		time.Sleep(monitor.DrainTime)
		synctest.Wait()
		require.Equal(t, "s1", r.traffic().Drained)
		r.send(c, "COMMIT")
		synctest.Wait()
		r.see(holding, unpublished, demoted)
		time.AfterFunc(time.Second, func() { r.see() })
		require.Equal(t, "COMMIT", r.read(c))
		require.Equal(t, 2*time.Second, r.now())
	})
}

func TestRequestDuringTheQuestionKeepsTheConnection(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		answers := make(chan Activity)
		defer close(answers)
		r.activity(func() Activity { return <-answers })
		r.see()
		c := r.logIn(Read, "s2")
		time.Sleep(youth)
		r.see(label(2, topology.LabelDrained), longLease)
		answers <- Idle // the drain's login
		synctest.Wait()
		r.send(c, "BEGIN!")
		require.Equal(t, "BEGIN!", r.read(c))
		answers <- Idle
		synctest.Wait()
		require.Zero(t, r.stats[Read].drained.Load())
		answers <- Idle
		r.requireClosed(c)
	})
}

func TestBusyConnectionEndsWithAReply(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.activity(idle)
		r.see()
		c := r.logIn(Write, "s1")
		r.see(holding)
		for r.stats[Write].drained.Load() == 0 {
			r.send(c, "INSERT")
			require.Equal(t, "INSERT", r.read(c))
			time.Sleep(time.Millisecond)
		}
		r.requireClosed(c)
		require.InDelta(t, monitor.DrainTime-lastCall, r.now(), float64(shortPause))
	})
}

func TestValidatedConnectionEndsAtAPing(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.activity(idle)
		r.see()
		c := r.logIn(Write, "s1")
		r.see(holding)
		for validation := string(message("ping", 0)); ; time.Sleep(time.Millisecond) {
			_, err := c.Write([]byte(validation))
			require.NoError(t, err)
			if _, err := io.ReadFull(c, make([]byte, len(validation))); err != nil {
				break
			}
			for range 2 * idleReplies {
				r.send(c, "INSERT")
				require.Equal(t, "INSERT", r.read(c))
			}
		}
		require.Less(t, r.now(), shortPause, "a ping is safe at any time")
		synctest.Wait()
		require.Equal(t, "s1", r.traffic().Drained)
	})
}

func TestPauseAfterBeginKeepsTheConnection(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.activity(idle) // the server does not show a transaction before its first statement
		r.see()
		c := r.logIn(Write, "s1")
		time.Sleep(youth)
		r.send(c, "BEGIN?")
		require.Equal(t, "BEGIN?", r.read(c))
		r.see(holding)
		r.requireClosed(c)
		require.Equal(t, youth+monitor.DrainTime-lastCall, r.now())
	})
}

func TestHeldRequestSurvivesAnUndoneSwitchover(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.activity(func() Activity {
			if r.now() <= monitor.DrainTime {
				return Busy
			}
			return Idle
		})
		r.see()
		c := r.logIn(Write, "s1")
		r.see(holding)
		time.Sleep(monitor.DrainTime)
		r.send(c, "INSERT INTO t")
		time.AfterFunc(2*noAnswer, func() { r.see() })
		require.Equal(t, "INSERT INTO t", r.read(c))
	})
}

func TestLastReplyOfASwitchoverIsDelivered(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		answers := make(chan Activity)
		defer close(answers)
		r.activity(func() Activity { return <-answers })
		r.see()
		c := r.logIn(Write, "s1")
		r.see(holding)
		time.Sleep(monitor.DrainTime - lastCall)
		r.send(c, "COMMIT")
		synctest.Wait()
		r.see(holding, unpublished, demoted)
		require.Equal(t, "COMMIT", r.read(c))
	})
}

func TestShutdownPassesNoRequestThatItWouldCutOff(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.activity(func() Activity { return InTransaction })
		r.see()
		c := r.logIn(Write, "s1")
		go r.Drain()
		time.Sleep(LeaveTime - lastReplies)
		sent := r.stats[Write].toServer.Load()
		r.send(c, "COMMIT")
		time.Sleep(lastReplies + time.Millisecond)
		require.Equal(t, sent, r.stats[Write].toServer.Load())
	})
}

// drains start a drain of s2's read connections or s1's write connections.
var drains = []struct {
	order
	port   Port
	server string
	start  func(*rig)
}{
	{order{reason: switchover}, Write, "s1", func(r *rig) { r.see(holding) }},
	{order{reason: shutdown}, Write, "s1", func(r *rig) { r.wg.Go(r.Drain) }},
	{order{reason: maintenance, port: Write}, Write, "s1", func(r *rig) { r.see(label(1, topology.LabelMaintenance)) }},
	{order{reason: maintenance}, Read, "s2", func(r *rig) { r.see(label(2, topology.LabelMaintenance)) }},
	{order{reason: drained}, Read, "s2", func(r *rig) { r.see(label(2, topology.LabelDrained), longLease) }},
}

func longLease(v *monitor.View) { v.Monitor.Timing.LeaseMS = time.Hour.Milliseconds() }

func TestYoungConnectionFinishesItsRequest(t *testing.T) {
	for _, d := range drains {
		for _, statements := range []int{1, 4, 200} {
			virtual(t, func(t *testing.T, r *rig) {
				r.activity(idle)
				r.see()
				c := r.logIn(d.port, d.server)
				d.start(r)
				for range statements {
					time.Sleep((d.grace() - lastCall - time.Millisecond) / time.Duration(statements))
					r.send(c, "SELECT a FROM t")
					require.Equal(t, "SELECT a FROM t", r.read(c), d.reason)
				}
				require.Zero(t, r.stats[d.port].drained.Load(), d.reason)
			})
		}
	}
}

func TestOldConnectionIsClosedInItsLongPause(t *testing.T) {
	virtual(t, func(t *testing.T, r *rig) {
		r.activity(idle)
		r.see()
		pooled, working := r.logIn(Write, "s1"), r.logIn(Write, "s1")
		time.Sleep(youth)
		statement := func() {
			r.send(working, "SELECT a FROM t")
			require.Equal(t, "SELECT a FROM t", r.read(working))
		}
		statement()
		r.see(holding)
		r.requireClosed(pooled)
		require.Equal(t, youth, r.now())
		for range 3 {
			time.Sleep(100 * time.Millisecond)
			statement()
		}
		r.requireClosed(working)
		require.Less(t, r.now(), youth+monitor.DrainTime/2)
	})
}

func TestEveryCloseIsLoggedAndCounted(t *testing.T) {
	const clients = 30
	for _, d := range drains {
		for activity, event := range map[Activity]string{Idle: "connections_drained", InTransaction: "connections_cut"} {
			virtual(t, func(t *testing.T, r *rig) {
				var log bytes.Buffer
				r.fullLog = zerolog.New(zerolog.SyncWriter(&log))
				r.activity(func() Activity { return activity })
				r.see()
				for range clients {
					r.logIn(d.port, d.server)
				}
				d.start(r)
				time.Sleep(d.grace() - time.Millisecond)
				require.Zero(t, r.stats[d.port].cut.Load(), "%s: nothing is cut within the grace", d.reason)
				r.Close()
				logged := map[string]int{}
				for line := range bytes.Lines(log.Bytes()) {
					var entry struct {
						Event, Server string
						Connections   int
					}
					require.NoError(t, json.Unmarshal(line, &entry))
					logged[entry.Event+" "+entry.Server] += entry.Connections
				}
				require.Equal(t, map[string]int{event + " " + d.server: clients}, logged, d.reason)
				require.EqualValues(t, clients, r.stats[d.port].drained.Load()+r.stats[d.port].cut.Load(), d.reason)
			})
		}
	}
}

// The rig's servers echo, so the test sends the OK packets that it wants to get.
func TestTransactionInAnOKPacketKeepsTheConnection(t *testing.T) {
	for _, counts := range []string{"\x00\x00", "\xfc\x00\x02\xfd\x00\x00\x02", "\x02\xfe\x00\x00\x00\x00\x00\x00\x00\x02"} {
		virtual(t, func(t *testing.T, r *rig) {
			r.activity(idle)
			r.see()
			c := r.logIn(Read, "s2")
			replyOK := func(c net.Conn, status byte) {
				r.send(c, fmt.Sprintf("\x00%s%c\x00\x00\x00", counts, status))
				r.read(c)
			}
			replyOK(c, 3)
			r.see(label(2, topology.LabelDrained), longLease)
			time.Sleep(2 * gentleTime)
			require.Zero(t, r.stats[Read].drained.Load())
			replyOK(c, 2)
			r.requireClosed(c)
		})
	}
}
