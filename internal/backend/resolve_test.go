package backend

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/topology"
)

var errNoSuchHost = &net.DNSError{Err: "no such host", IsNotFound: true}

// namedProber has reached its server by a name. lookUp gives the error of each lookup.
func namedProber(t *testing.T, lookUp func() error) *prober {
	t.Helper()
	return namedProberOf(t, fakedb.New(t, fakedb.Options{}), lookUp)
}

func namedProberOf(t *testing.T, s *fakedb.Server, lookUp func() error) *prober {
	t.Helper()
	f, _ := fleetOf(t, s)
	p := newProber(f, Server{User: "monitor", Name: "s1", Address: fmt.Sprint("localhost:", s.Port())})
	t.Cleanup(func() { p.drop() })
	names := &dialer.Resolver{LookupHost: func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, lookUp() }}
	p.srv.pin = names.NewPin(p.srv.Address)
	p.probe(t.Context())
	require.NotNil(t, p.sess)
	return p
}

func TestNameThatNobodyResolves(t *testing.T) {
	t.Parallel()
	var failure error
	p := namedProber(t, func() error { return failure })
	reconnect := func(err error) topology.Evidence {
		failure = err
		p.drop()
		p.probe(t.Context())
		return p.server.Evidence
	}
	silent := &net.DNSError{Err: "i/o timeout", IsTimeout: true}
	require.Equal(t, topology.Answered, reconnect(silent))
	require.Equal(t, topology.Answered, reconnect(errNoSuchHost))

	p.server.Instance = "the former owner of the address"
	require.Equal(t, topology.NameResolution, reconnect(silent))
	require.Contains(t, p.server.Detail, "another server")
	require.Equal(t, topology.Answered, reconnect(nil), "the name leads there")
}

// TestNameIsLookedUpForNewSessionsOnly: an operation that connects to a server which answers does not
// wait for a name server.
func TestNameIsLookedUpForNewSessionsOnly(t *testing.T) {
	t.Parallel()
	var lookups atomic.Int32
	p := namedProber(t, func() error {
		lookups.Add(1)
		return nil
	})
	beside, err := (&turn{p: p}).connect(t.Context())
	require.NoError(t, err)
	beside.goodbye()
	require.EqualValues(t, 1, lookups.Load())
	p.drop()
	p.probe(t.Context())
	require.NotNil(t, p.sess)
	require.EqualValues(t, 2, lookups.Load(), "the name may lead to another address by now")
}

func TestDeniedNameLeadsOnlyToTheSameServer(t *testing.T) {
	t.Parallel()
	var denied atomic.Bool
	s := fakedb.New(t, fakedb.Options{})
	p := namedProberOf(t, s, func() error {
		if denied.Load() {
			return errNoSuchHost
		}
		return nil
	})
	reconnect := func() topology.Evidence {
		if p.sess != nil {
			p.drop()
		}
		p.probe(t.Context())
		return p.server.Evidence
	}
	denied.Store(true)
	s.Stop()
	require.Equal(t, topology.NameResolution, reconnect(), "the server may run elsewhere")
	require.Regexp(t, "^start .* if it has stopped", p.server.Faults[0].Remedy)
	require.NoError(t, s.Start())
	require.Equal(t, topology.Answered, reconnect())

	s.SetVariable("hostname", "stranger")
	release := s.Stall("GET_LOCK")
	defer release()
	p.fenceUntil.Store(int64(p.f.cfg.Now() + time.Hour))
	require.Equal(t, topology.NameResolution, reconnect())
	require.False(t, p.srv.pin.Outlasts(errNoSuchHost), "the stranger is not visited again")
	require.Zero(t, s.Stalled(), "no lock is taken on the stranger")
}
