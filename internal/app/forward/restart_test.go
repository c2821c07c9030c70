package forward

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/commits"
	"github.com/lockstep-ha/lockstep/monitor"
)

func lossless(v *monitor.View) { v.Servers[0].SemiSync.Lossless = true }

// afterProbe starts half an interval after a probe of a primary with lossless semi-sync.
func afterProbe(t *testing.T, test func(*testing.T, *primary)) {
	semiSynchronous(t, func(t *testing.T, p *primary) {
		p.set(func() { p.changes = []change{lossless} })
		time.Sleep(1500 * time.Millisecond)
		test(t, p)
	})
}

func TestRestartedPrimaryAnswersNoNewConnection(t *testing.T) {
	for name, before := range map[string]func(*primary){
		"the first client": func(*primary) {},
		"a busy port":      func(p *primary) { p.connect().work(500, 2*time.Millisecond) },
	} {
		for after, status := range map[string]commits.Status{"with semi-sync": {Lossless: true}, "without semi-sync": {Uptime: 1}} {
			t.Run(name+" "+after, func(t *testing.T) {
				afterProbe(t, func(t *testing.T, p *primary) {
					before(p)
					time.Sleep(commits.MinRestart)
					p.set(func() { p.commits, p.changes = status, []change{promoted} })
					_, arrived := p.connect().ask(time.Millisecond).reply(11)
					require.False(t, arrived)
				})
			})
		}
	}
}

func TestNewConnectionWaitsAtMostForTheNextProbe(t *testing.T) {
	const nextProbe = 500 * time.Millisecond
	for name, x := range map[string]struct {
		state func(*primary)
		limit time.Duration
	}{
		"the query is answered":          {func(*primary) {}, time.Nanosecond},
		"the query fails":                {func(p *primary) { p.err = io.EOF }, nextProbe},
		"the query is refused":           {func(p *primary) { p.err = commits.ErrRefused }, time.Nanosecond},
		"the server remains the primary": {func(p *primary) { p.commits.Uptime = 0 }, nextProbe},
	} {
		t.Run(name, func(t *testing.T) {
			afterProbe(t, func(_ *testing.T, p *primary) {
				p.set(func() { x.state(p) })
				p.connect().ask(time.Millisecond).passesWithin(x.limit)
			})
		})
	}
}

// A monitor that cannot parse the primary's status renews the lease without a newer probe.
func TestNewConnectionWithoutNewerProbes(t *testing.T) {
	afterProbe(t, func(_ *testing.T, p *primary) {
		probed := time.Now()
		p.set(func() {
			p.changes = append(p.changes, func(v *monitor.View) { v.Servers[0].ProbeAgeMS = time.Since(probed).Milliseconds() })
		})
		for _, err := range []error{commits.ErrRefused, nil} {
			p.set(func() { p.err = err })
			time.Sleep(time.Second)
			p.connect().ask(time.Millisecond).passesWithin(commits.SlowReply)
		}
		p.set(func() { p.err = io.EOF })
		time.Sleep(2 * time.Second)
		p.connect().ask(time.Millisecond).closedAfter(15 * time.Second)
	})
}

func TestNewConnectionsShareAQuery(t *testing.T) {
	afterProbe(t, func(t *testing.T, p *primary) {
		p.connect().work(1000, time.Millisecond) // uses up the allowance for spot checks
		p.set(func() { p.reads, p.commits.Waiting = 0, 0 })
		for range 1000 {
			c := p.connect()
			c.ask(time.Millisecond / 4).passesWithin(commits.ReadGap)
			require.NoError(t, c.conn.Close())
			time.Sleep(time.Millisecond)
		}
		p.set(func() { require.LessOrEqual(t, p.reads, 15) })
	})
}

func TestFirstReplyDoesNotOutliveARestart(t *testing.T) {
	afterProbe(t, func(_ *testing.T, p *primary) {
		p.set(func() { p.err = commits.ErrStopping })
		c := p.connect().ask(commits.SlowReply)
		time.AfterFunc(commits.SlowReply, func() { p.set(func() { p.err, p.commits.Uptime = nil, 0 }) })
		_, arrived := c.reply(11)
		require.False(t, arrived, "the server remains the primary, but recovery may have removed the commit")
	})
}

func TestSecondRestartWithTheSameUptime(t *testing.T) {
	var l commits.Ledger
	began := time.Now()
	greeted := began.Add(3 * time.Second)
	for _, at := range []time.Time{began, greeted} {
		l.Record(commits.Status{Lossless: true, Uptime: 2}, at, at)
	}
	v := l.Settle(&commits.Replication{})
	require.False(t, v.SameRun(began.Add(time.Second/4), greeted))
	require.True(t, v.SameRun(greeted.Add(-time.Second/2), greeted))
}
