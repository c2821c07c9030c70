package dialer

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const db1 = "db1:3306"

var (
	errSilent   = &net.DNSError{Err: "i/o timeout", IsTimeout: true}
	errNotFound = &net.DNSError{Err: "no such host", IsNotFound: true}
)

// nameServer answers every lookup alike.
type nameServer struct {
	mu      sync.Mutex
	delay   time.Duration
	ips     []string
	err     error
	queries int
}

func (s *nameServer) answerWith(delay time.Duration, err error, ips ...string) {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay, s.err, s.ips = delay, err, ips
}

func (s *nameServer) lookupHost(context.Context, string) ([]string, error) {
	s.mu.Lock()
	delay, ips, err := s.delay, s.ips, s.err
	s.queries++
	s.mu.Unlock()
	time.Sleep(delay)
	return ips, err
}

func withResolver(t *testing.T, test func(*testing.T, *Resolver, *nameServer)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(lookupLimit) // lookups outlive their callers
		dns := &nameServer{ips: []string{"10.0.0.1"}}
		test(t, &Resolver{LookupHost: dns.lookupHost}, dns)
	})
}

func probeContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	t.Cleanup(cancel)
	return ctx
}

func requireTarget(t *testing.T, r *Resolver, ip string, wait time.Duration) {
	t.Helper()
	began := time.Now()
	targets, err := r.Targets(probeContext(t), "tcp", db1)
	require.NoError(t, err)
	require.Equal(t, []string{ip + ":3306"}, targets)
	require.Equal(t, wait, time.Since(began))
}

// reconnect does what a monitor does for a new lock connection, and returns where that went.
func reconnect(t *testing.T, p *Pin) string {
	t.Helper()
	targets, err := p.Locate(probeContext(t))
	require.NoError(t, err)
	p.Set(net.TCPAddrFromAddrPort(netip.MustParseAddrPort(targets[0])))
	return targets[0]
}

func TestSlowLookupOutlivesItsCaller(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *nameServer) {
		dns.answerWith(5*time.Second, nil, "10.0.0.1")
		_, err := r.Targets(probeContext(t), "tcp", db1)
		require.ErrorAs(t, err, new(*net.DNSError))
		require.True(t, r.MayResolve(db1))
		time.Sleep(10 * time.Second)
		requireTarget(t, r, "10.0.0.1", 0)
	})
}

func TestConnectionsWithoutAPinFollowTheName(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *nameServer) {
		for range 3000 {
			requireTarget(t, r, "10.0.0.1", 0)
		}
		require.Equal(t, 1, dns.queries)

		time.Sleep(shareFor)
		dns.answerWith(40*time.Millisecond, nil, "10.0.0.2")
		requireTarget(t, r, "10.0.0.2", 40*time.Millisecond)

		time.Sleep(shareFor)
		dns.answerWith(0, errNotFound)
		_, err := r.Targets(probeContext(t), "tcp", db1)
		require.ErrorIs(t, err, errNotFound)
		require.False(t, r.MayResolve(db1))

		dns.answerWith(0, errSilent)
		_, err = r.Targets(probeContext(t), "tcp", db1)
		require.ErrorIs(t, err, errSilent, "a withdrawn name has no address to fall back on")
	})
}

func TestAnswerLastsWhileSomeoneTriesToRenewIt(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *nameServer) {
		requireTarget(t, r, "10.0.0.1", 0)
		time.Sleep(shareFor)
		dns.answerWith(20*time.Second, errSilent)
		requireTarget(t, r, "10.0.0.1", slowLookup)
		for range 3600 {
			r.Refresh(db1)
			time.Sleep(time.Second)
		}
		requireTarget(t, r, "10.0.0.1", 0)

		time.Sleep(2 * forgetAfter)
		_, err := r.Targets(probeContext(t), "tcp", db1)
		require.ErrorAs(t, err, new(*net.DNSError))
	})
}

func TestClientsGoWhereTheMonitorIs(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *nameServer) {
		replaced, current := r.NewPin(db1), r.NewPin(db1)
		reconnect(t, replaced)
		reconnect(t, current)
		replaced.Release()
		dns.answerWith(0, nil, "10.0.0.2")
		time.Sleep(time.Hour)
		requireTarget(t, r, "10.0.0.1", 0)
		require.Equal(t, 2, dns.queries)

		current.Release()
		requireTarget(t, r, "10.0.0.2", 0)
		require.Empty(t, r.pins)
	})
}

func TestPinFollowsAServerThatMoves(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *nameServer) {
		p := r.NewPin(db1)
		reconnect(t, p)
		dns.answerWith(0, nil, "10.0.0.9", "10.0.0.1")
		require.Equal(t, "10.0.0.1:3306", reconnect(t, p))
		p.NoteAnswer()

		time.Sleep(time.Second)
		dns.answerWith(5*time.Second, nil, "10.0.0.2")
		require.Equal(t, "10.0.0.1:3306", reconnect(t, p))
		time.Sleep(5 * time.Second)
		require.Equal(t, "10.0.0.2:3306", reconnect(t, p))
		requireTarget(t, r, "10.0.0.2", 0)
	})
}

func TestOnlyLastingProblemsAreReported(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *nameServer) {
		problemsFor := func(seconds int) (changes []string) {
			for range seconds {
				r.Refresh(db1)
				time.Sleep(time.Second)
				if _, problem := r.Problem(db1); len(changes) == 0 || changes[len(changes)-1] != problem {
					changes = append(changes, problem)
				}
			}
			return changes
		}
		dns.answerWith(5*time.Second, nil, "10.0.0.1")
		r.Refresh(db1)
		dns.answerWith(0, nil, "10.0.0.1")
		require.Equal(t, []string{""}, problemsFor(60), "one lost packet")
		dns.answerWith(5*time.Second, nil, "10.0.0.1")
		require.Equal(t, []string{"", "name lookups take 5s"}, problemsFor(25))
		dns.answerWith(0, nil, "10.0.0.1")
		require.Equal(t, []string{"name lookups take 5s", ""}, problemsFor(25))
		dns.answerWith(20*time.Second, errSilent)
		require.Equal(t, []string{"", lookupsFail}, problemsFor(18))
		require.Equal(t, []string{lookupsFail}, problemsFor(60))
	})
}

func TestOnlyNamesAreLookedUp(t *testing.T) {
	for _, address := range []string{"10.0.0.1:3306", "[fe80::1%eth0]:3306", ":3306", "unix:/run/mysqld.sock", "/run/mysqld.sock"} {
		r := new(Resolver)
		targets, err := r.Targets(t.Context(), "tcp", address)
		require.NoError(t, err)
		require.Equal(t, []string{address}, targets)
		require.Nil(t, r.NewPin(address))
	}
}

func TestDialFirstTriesEveryAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open, _ := net.Pipe()
		dial := func(ctx context.Context, _, target string) (net.Conn, error) {
			switch target {
			case "refuses":
				return nil, syscall.ECONNREFUSED
			case "hangs":
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return open, nil
		}
		began := time.Now()
		conn, err := DialFirst(probeContext(t), dial, "tcp", []string{"refuses", "hangs", "accepts", "hangs"})
		require.NoError(t, err)
		require.Same(t, open, conn)
		require.Equal(t, attemptDelay, time.Since(began))

		_, err = DialFirst(probeContext(t), dial, "tcp", []string{"hangs", "refuses"})
		require.ErrorIs(t, err, context.DeadlineExceeded, "a refusal elsewhere does not prove that the server is dead")
	})
}

func TestStartWaitsOnlyForTheFirstLookupsOfAMajority(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *nameServer) {
		dns.answerWith(5*time.Second, nil, "10.0.0.1")
		waitFor := func(addresses ...string) time.Duration {
			began := time.Now()
			r.AwaitMajority(t.Context(), addresses)
			return time.Since(began)
		}
		require.Zero(t, waitFor())
		require.Equal(t, 5*time.Second, waitFor(db1, "db2:3306", "10.0.0.3:3306"))
		require.Zero(t, waitFor(db1, "db4:3306", "10.0.0.3:3306"))
	})
}

func TestNewcomerNeedsACurrentLookup(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *nameServer) {
		p := r.NewPin(db1)
		reconnect(t, p)
		require.True(t, p.AdmitNewcomer("a replacement"))
		p.NoteAnswer()
		time.Sleep(time.Second)
		reconnect(t, p) // the server is down, and still has its name

		time.Sleep(time.Second)
		dns.answerWith(5*time.Second, nil, "10.0.0.1")
		for range 2 {
			reconnect(t, p)
			require.False(t, p.AdmitNewcomer("a stranger"))
			_, err := r.Targets(probeContext(t), "tcp", db1)
			require.Error(t, err, "no client goes there")
			time.Sleep(4 * time.Second)
		}
		reconnect(t, p)
		require.True(t, p.AdmitNewcomer("a stranger"), "the name still leads there")
	})
}

func TestOnlyAVerifiedAddressOutlastsADenial(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *nameServer) {
		p := r.NewPin(db1)
		reconnect(t, p)
		require.False(t, p.Outlasts(errNotFound), "the server has not answered")
		p.NoteAnswer()
		p.Release()

		dns.answerWith(0, errNotFound)
		_, err := p.Locate(probeContext(t))
		require.True(t, p.Outlasts(err))
		p.Restore()
		requireTarget(t, r, "10.0.0.1", 0)

		dns.answerWith(0, nil, "10.0.0.2")
		targets, err := p.Locate(probeContext(t))
		require.NoError(t, err)
		require.Equal(t, []string{"10.0.0.2:3306"}, targets)
		require.False(t, p.Outlasts(errNotFound), "the name has moved")
	})
}
