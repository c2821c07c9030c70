package forward

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const farAway = 60 * time.Millisecond

// connectFrom returns a client once the port has measured the round trip.
func (p *primary) connectFrom(roundTrip time.Duration) client {
	p.set(func() { p.roundTrip = roundTrip })
	c := p.connect()
	time.Sleep(3 * readEvery)
	return c
}

func TestDistanceAloneDelaysNoReply(t *testing.T) {
	for _, roundTrip := range []time.Duration{10 * time.Millisecond, 40 * time.Millisecond, farAway, 150 * time.Millisecond} {
		t.Run(roundTrip.String(), func(t *testing.T) {
			semiSynchronous(t, func(t *testing.T, p *primary) {
				c := p.connectFrom(roundTrip)
				for range 20 { // the reads of a quiet client
					time.Sleep(time.Second)
					c.ask(roundTrip).passesWithin(0)
				}
				require.Zero(t, c.work(200, roundTrip*23/10))

				began, total := time.Now(), time.Duration(0)
				for range 1000 { // each commit waits for the previous group
					c.ask(roundTrip / 2)
					for range 2 {
						time.Sleep(roundTrip)
						p.set(func() { p.commits.Acknowledged++ })
					}
					time.Sleep(roundTrip / 2)
					held, arrived := c.reply(11)
					require.True(t, arrived)
					total += held
				}
				require.Less(t, total, time.Since(began)*5/100, "the budget is 2%, and each check may wait for another")
			})
		})
	}
}

func TestKilledCommitOfADistantPrimary(t *testing.T) {
	slowStatements := func(_ *primary, c client) {
		for range 100 {
			c.ask(time.Second).passesWithin(time.Second)
		}
	}
	for name, x := range map[string]struct {
		before      func(*primary, client)
		killedAfter time.Duration
	}{
		"quiet port":            {func(*primary, client) {}, 3 * farAway},
		"after slow statements": {slowStatements, 3 * farAway},
		"after a slow server": {func(p *primary, c client) {
			p.set(func() { p.roundTrip = 5 * farAway })
			slowStatements(p, c)
		}, 3 * farAway},
		"no spot checks left": {func(_ *primary, c client) {
			for range 100 {
				c.ask(4*farAway - time.Millisecond).passesWithin(2 * farAway)
			}
		}, 4 * farAway},
		"late member of a stalled group": {func(p *primary, c client) { p.wait(); c.ask(700 * time.Millisecond) }, farAway},
	} {
		t.Run(name, func(t *testing.T) {
			semiSynchronous(t, func(_ *testing.T, p *primary) {
				c := p.connectFrom(farAway)
				x.before(p, c)
				p.wait()
				c.ask(x.killedAfter)
				p.kill()
				c.closedAfter(15 * time.Second)
			})
		})
	}
}

func TestPortLogsInWhileItsFirstClientConnects(t *testing.T) {
	semiSynchronous(t, func(t *testing.T, p *primary) {
		const takes = 2 * farAway
		settings, dial := *p.settings.Load(), p.dial
		settings.LogIn = func(context.Context, string) (HandshakeLimits, error) {
			time.Sleep(takes)
			return defaultLimits, nil
		}
		p.Configure(settings)
		p.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			time.Sleep(takes)
			return dial(ctx, network, address)
		}
		p.set(func() { p.roundTrip = takes })
		began := time.Now()
		p.connect()
		require.Equal(t, takes, time.Since(began))
		p.set(func() { require.Equal(t, 1, p.reads) })
	})
}
