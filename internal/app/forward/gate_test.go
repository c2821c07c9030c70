package forward

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/commits"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// primary is the rig's s1 under semi-sync, with a monitor that probes every second. The test sends its replies.
type primary struct {
	*rig
	accepted chan net.Conn

	mu               sync.Mutex
	commits          commits.Status
	logged, received int
	err              error
	reads            int
	roundTrip        time.Duration
	changes          []change
}

func semiSynchronous(t *testing.T, test func(*testing.T, *primary)) {
	virtual(t, func(t *testing.T, r *rig) {
		p := &primary{rig: r, accepted: make(chan net.Conn, 1), logged: 1, received: 1}
		p.commits = commits.Status{Lossless: true, CountsKills: true, Uptime: 100}
		settings := *r.settings.Load()
		settings.ReadCommits = func(string) (CommitReader, error) { return p, nil }
		r.Configure(settings)
		r.dial = func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go func() {
				_, _ = far.Write(frame(0, "s1"))
				_, _ = readPacket(far)
				_, _ = far.Write(frame(2, "\x00"))
				p.accepted <- far
				_, _ = io.Copy(io.Discard, far)
			}()
			return near, nil
		}
		p.probe()
		r.wg.Go(func() {
			for {
				select {
				case <-time.After(time.Second):
					p.probe()
				case <-r.ctx.Done():
					return
				}
			}
		})
		test(t, p)
	})
}

func (p *primary) probe() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.see(append([]change{func(v *monitor.View) {
		s := &v.Servers[0]
		s.Flavor, s.ServerID, s.SemiSync, s.BinlogPos = "mariadb", 1, &monitor.SemiSyncView{Primary: true}, fmt.Sprint("0-1-", p.logged)
		v.Servers[1].Replication = []monitor.ReplicationView{{SourceID: 1, Received: fmt.Sprint("0-1-", p.received)}}
		v.Servers[2].Replication = []monitor.ReplicationView{{SourceID: 9, Received: "0-9-1000"}}
	}}, p.changes...)...)
}

func (p *primary) Read(context.Context) (c commits.Status, err error) {
	var oneWay time.Duration
	p.set(func() { oneWay = p.roundTrip / 2 })
	time.Sleep(oneWay)
	defer time.Sleep(oneWay)
	p.set(func() {
		p.reads++
		c = p.commits
		c.Logged, err = gtid.ParsePosition(fmt.Sprint("0-1-", p.logged))
		err = errors.Join(err, p.err)
	})
	return c, err
}

func (p *primary) Close() error { return nil }

func (p *primary) set(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

func (p *primary) wait() { p.set(func() { p.logged++; p.commits.Waiting = 1 }) }

func (p *primary) kill() { p.set(func() { p.commits.Unacknowledged++; p.commits.Waiting = 0 }) }

// client is a connection through the write port, and the server's end of it.
type client struct {
	p            *primary
	conn, server net.Conn
}

func (p *primary) connect() client {
	c := client{p, p.logIn(Write, "s1"), <-p.accepted}
	synctest.Wait()
	return c
}

func (c client) ask(silence time.Duration) client {
	c.p.send(c.conn, "request")
	time.Sleep(silence)
	return c
}

// reply returns for how long a reply was held, and whether it then arrived.
func (c client) reply(size int) (held time.Duration, arrived bool) {
	began := time.Now()
	go func() { _, _ = c.server.Write(make([]byte, size)) }()
	_, err := io.ReadFull(c.conn, make([]byte, size))
	return time.Since(began), err == nil
}

func (c client) passesWithin(limit time.Duration) {
	c.p.t.Helper()
	held, arrived := c.reply(11)
	require.True(c.p.t, arrived)
	require.LessOrEqual(c.p.t, held, limit)
}

func (c client) closedAfter(want time.Duration) {
	c.p.t.Helper()
	held, arrived := c.reply(11)
	require.False(c.p.t, arrived)
	require.InDelta(c.p.t, want.Seconds(), held.Seconds(), 1.2)
}

func TestReplyToAKilledCommit(t *testing.T) {
	restarted := commits.Status{Lossless: true}
	for name, x := range map[string]struct {
		then   func(*primary)
		passes bool
		after  time.Duration
	}{
		"no replica receives it":     {then: func(*primary) {}, after: 15 * time.Second},
		"a replica receives it":      {then: func(p *primary) { p.received++ }, passes: true},
		"a later commit is accepted": {then: func(p *primary) { p.commits.Acknowledged++ }, passes: true},
		"the primary changes":        {then: func(p *primary) { p.changes = []change{promoted} }, after: 3 * time.Second},
		"the primary restarts":       {then: func(p *primary) { p.commits, p.logged = restarted, 1 }, after: 3 * time.Second},
		"semi-sync is turned off":    {then: func(p *primary) { p.commits.Lossless = false }, after: 3 * time.Second},
		"it falls back by itself":    {then: func(p *primary) { p.commits.FellBack = true }, after: 15 * time.Second},
		"FLUSH STATUS":               {then: func(p *primary) { p.commits.Unacknowledged = 0 }, after: 15 * time.Second},
		"the primary falls silent":   {then: func(p *primary) { p.err = io.EOF }, after: 15 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			semiSynchronous(t, func(_ *testing.T, p *primary) {
				c := p.connect()
				p.wait()
				c.ask(commits.SlowReply)
				p.kill()
				time.AfterFunc(3*time.Second, func() { p.set(func() { x.then(p) }) })
				if !x.passes {
					c.closedAfter(x.after)
					return
				}
				c.passesWithin(4200 * time.Millisecond)
				require.Greater(t, p.now(), 3*time.Second)
				c.ask(time.Second).passesWithin(2 * commits.ReadGap)
			})
		})
	}
}

func TestServerThatCountsAKillAsAcknowledged(t *testing.T) {
	semiSynchronous(t, func(_ *testing.T, p *primary) {
		p.set(func() { p.commits.CountsKills = false })
		c := p.connect()
		p.wait()
		c.ask(time.Second)
		p.set(func() { p.commits.Acknowledged++; p.commits.Waiting = 0 })
		time.AfterFunc(3*time.Second, func() { p.set(func() { p.received++ }) })
		held, arrived := c.reply(11)
		require.True(t, arrived)
		require.GreaterOrEqual(t, held, 3*time.Second)

		p.set(func() { p.logged++; p.commits.Acknowledged++ })
		c.ask(time.Second).passesWithin(2 * commits.ReadGap)
	})
}

func TestAsynchronousReplicaReleasesNoReply(t *testing.T) {
	semiSynchronous(t, func(_ *testing.T, p *primary) {
		p.set(func() {
			p.changes = []change{func(v *monitor.View) { v.Servers[1].SemiSync = &monitor.SemiSyncView{} }}
		})
		c := p.connect()
		p.wait()
		c.ask(time.Second)
		p.kill()
		p.set(func() { p.received++ })
		c.closedAfter(15 * time.Second)
	})
}

func TestLateMemberOfAKilledGroup(t *testing.T) {
	for name, leaderUsesThePort := range map[string]bool{"leader on the port": true, "leader elsewhere": false} {
		t.Run(name, func(t *testing.T) {
			semiSynchronous(t, func(_ *testing.T, p *primary) {
				leader, member := p.connect(), p.connect()
				p.wait()
				if leaderUsesThePort {
					leader.ask(350 * time.Millisecond)
				} else {
					time.Sleep(1300 * time.Millisecond)
				}
				member.ask(time.Millisecond)
				p.kill()
				member.closedAfter(15 * time.Second)
			})
		})
	}
}

func TestQuickKillsAreNoticed(t *testing.T) {
	semiSynchronous(t, func(_ *testing.T, p *primary) {
		c := p.connect()
		for range 50 {
			p.wait()
			p.kill()
			time.Sleep(47 * time.Millisecond)
		}
		c.ask(time.Millisecond).closedAfter(15 * time.Second)
	})
}

// work makes n commits that are acknowledged, and returns how many replies waited for a query. None waits for longer.
func (c client) work(n int, each time.Duration) (checked int) {
	p := c.p
	for range n {
		p.set(func() { p.logged++; p.commits.Acknowledged++; p.commits.Waiting = 1 }) // the replica's probe lags behind
		held, arrived := c.ask(each).reply(11)
		require.True(p.t, arrived)
		require.LessOrEqual(p.t, held, time.Nanosecond)
		if held > 0 {
			checked++
		}
	}
	return checked
}

func TestCommitThatIsKilledAtOnceIsNotConfirmed(t *testing.T) {
	const usual = 2 * time.Millisecond
	for name, x := range map[string]struct {
		commitsBefore  int
		killedAfter    time.Duration
		throughThePort bool
	}{
		"quiet port":                 {commitsBefore: 3, killedAfter: usual / 10},
		"busy port, unusual delay":   {commitsBefore: 2000, killedAfter: 2 * usual},
		"busy port, which sees KILL": {commitsBefore: 2000, killedAfter: usual / 10, throughThePort: true},
	} {
		t.Run(name, func(t *testing.T) {
			semiSynchronous(t, func(_ *testing.T, p *primary) {
				c, killer := p.connect(), p.connect()
				c.work(x.commitsBefore, usual)
				p.wait()
				c.ask(x.killedAfter)
				if x.throughThePort {
					p.send(killer.conn, "\x03kill query 7")
					synctest.Wait()
				}
				p.kill()
				c.closedAfter(15 * time.Second)
			})
		})
	}
}

func TestShutdownConfirmsNothingThroughABusyPort(t *testing.T) {
	const usual = 2 * time.Millisecond
	shutDown := func(p *primary) { p.set(func() { p.err = commits.ErrStopping }) }
	for name, commit := range map[string]func(*primary, client){
		"it has waited": func(p *primary, c client) { c.ask(commits.SlowReply); shutDown(p) },
		"it has just begun, without a replica": func(p *primary, c client) {
			p.set(func() { p.commits.Alone = true })
			time.Sleep(readEvery + 2*commits.SlowReply)
			c.ask(usual / 10)
			shutDown(p)
		},
		"it begins during the shutdown": func(p *primary, c client) {
			shutDown(p)
			time.Sleep(readEvery + 2*commits.SlowReply)
			p.set(func() { p.err = io.EOF })
			time.Sleep(readEvery + 2*commits.SlowReply)
			c.ask(usual / 10)
		},
	} {
		t.Run(name, func(t *testing.T) {
			semiSynchronous(t, func(_ *testing.T, p *primary) {
				p.set(func() { p.changes = []change{func(v *monitor.View) { v.Servers[0].Flavor = "mysql" }} })
				p.probe()
				c, other := p.connect(), p.connect()
				c.work(2000, usual)
				p.set(func() { p.commits.Waiting = 0 })
				commit(p, c)
				c.closedAfter(0)

				p.set(func() { p.err = nil })
				other.ask(time.Second).passesWithin(2 * commits.SlowReply)
			})
		})
	}
}

func TestMySQLReplicaHasWhatItExecutedOrReceived(t *testing.T) {
	const id = "11111111-1111-1111-1111-111111111111:"
	replica := monitor.ServerView{BinlogPos: id + "1-5", Replication: []monitor.ReplicationView{{SourceID: 1, Received: id + "5-7"}}}
	for logged, want := range map[string]bool{"1-7": true, "1-8": false} {
		source := monitor.ServerView{ServerID: 1, BinlogPos: id + logged}
		r := monitor.View{Servers: []monitor.ServerView{replica}}.ReplicationOf(source, time.Now(), nil)
		require.Equal(t, want, r.Has(r.Logged), logged)
	}
}

func TestSpotChecksOfADistantPrimaryTakeLittleTime(t *testing.T) {
	const roundTrip, total = 40 * time.Millisecond, 10 * time.Minute
	var budget spotBudget
	var spent time.Duration
	for now := time.Duration(0); now < total; now += roundTrip {
		if roundTrip >= budget.threshold(now) {
			budget.spend(now, 2*roundTrip)
			spent += 2 * roundTrip
		}
	}
	require.InDelta(t, 0.02, spent.Seconds()/total.Seconds(), 0.002)
}

func TestOrdinaryRepliesAreNotDelayed(t *testing.T) {
	semiSynchronous(t, func(t *testing.T, p *primary) {
		p.set(func() { p.commits.Unacknowledged = 7 }) // old kills
		c, idle := p.connect(), p.connect()
		idle.ask(0)                      // COM_STMT_CLOSE has no reply
		c.work(100, 10*time.Millisecond) // uses up the allowance for spot checks
		p.set(func() { p.reads = 0 })
		require.LessOrEqual(t, c.work(1000, 10*time.Millisecond), 11, "one spot check a second")
		p.set(func() { require.Less(t, p.reads, 25) })
		idle.ask(time.Millisecond).passesWithin(0)

		p.wait() // commits stall, and nobody kills them
		c.ask(time.Minute).passesWithin(2 * commits.ReadGap)
		held, arrived := c.reply(100 * largeBuffer)
		require.True(t, arrived)
		require.LessOrEqual(t, held, 4*commits.ReadGap, "a large result is not throttled")
	})
}

func TestSlowRepliesShareAQuery(t *testing.T) {
	semiSynchronous(t, func(t *testing.T, p *primary) {
		var clients []client
		for range 50 {
			clients = append(clients, p.connect().ask(0))
		}
		time.Sleep(450 * time.Millisecond)
		p.set(func() { p.reads = 0 })
		var replies sync.WaitGroup
		for _, c := range clients {
			replies.Go(func() { c.reply(11) })
		}
		replies.Wait()
		require.Zero(t, p.stats[Write].cut.Load())
		p.set(func() { require.LessOrEqual(t, p.reads, 3) })
	})
}

func TestOnlyLosslessSemiSyncIsGated(t *testing.T) {
	for name, x := range map[string]struct {
		change  change
		queried bool
	}{
		"asynchronous":   {change: func(v *monitor.View) { v.Servers[0].SemiSync.Primary = false }},
		"finite timeout": {change: func(*monitor.View) {}, queried: true},
	} {
		t.Run(name, func(t *testing.T) {
			semiSynchronous(t, func(t *testing.T, p *primary) {
				p.set(func() { p.changes, p.commits.Lossless = []change{x.change}, !x.queried })
				p.probe()
				c := p.connect()
				p.wait()
				c.ask(2 * time.Second)
				p.kill()
				c.passesWithin(0)
				p.set(func() { require.Equal(t, x.queried, p.reads > 0) })
			})
		})
	}
}

func TestProbesStandInForARefusedQuery(t *testing.T) {
	semiSynchronous(t, func(_ *testing.T, p *primary) {
		p.set(func() { p.err = commits.ErrRefused })
		c := p.connect()
		c.ask(time.Second).passesWithin(2 * time.Second)
		c.ask(time.Millisecond).passesWithin(0)
		p.wait()
		c.ask(time.Second)
		p.kill()
		c.closedAfter(15 * time.Second)
	})
}

func TestShutdownConfirmsNothingWhileTheQueryIsRefused(t *testing.T) {
	semiSynchronous(t, func(_ *testing.T, p *primary) {
		connected := true
		p.set(func() {
			p.err, p.changes = commits.ErrRefused, []change{func(v *monitor.View) {
				v.Servers[0].Flavor, v.Servers[0].SemiSync.Acknowledgements = "mysql", 1
				v.Servers[1].Source, v.Servers[1].SemiSync = "s1", &monitor.SemiSyncView{Replica: true, Acknowledges: connected}
			}}
		})
		c := p.connect()
		time.Sleep(2 * readEvery)
		c.ask(time.Millisecond).passesWithin(0)

		p.set(func() { connected = false; p.logged++ })
		time.Sleep(2 * readEvery)
		c.ask(time.Millisecond).passesWithin(commits.SlowReply)
		c.ask(time.Millisecond)
		p.set(func() { p.err = commits.ErrStopping })
		c.closedAfter(commits.SlowReply - time.Millisecond)
	})
}

// BenchmarkFastRequest is all that the gate adds to a request and its reply.
func BenchmarkFastRequest(b *testing.B) {
	g, timer := newGate(nil, nil, true), &replyTimer{}
	for now := time.Duration(0); b.Loop(); now++ {
		timer.request(now)
		if g.checkFor(timer, now, 11) != noCheck {
			b.Fatal("the reply was held")
		}
	}
}
