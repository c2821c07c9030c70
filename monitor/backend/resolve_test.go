package backend

import (
	"context"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestNameThatNobodyResolves(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	_, port, err := net.SplitHostPort(s.Addr())
	require.NoError(t, err)
	name := "localhost:" + port
	l := &lastAddress{}
	answer := func(e error) {
		l.lookup = func(context.Context, string) ([]string, error) { return nil, e }
	}
	silent := &net.DNSError{Err: "i/o timeout", IsTimeout: true}
	answer(silent)
	require.Equal(t, name, l.target(t.Context(), "tcp", name, true), "it was never reached")

	session, err := logIn(t.Context(), Server{User: "monitor", last: l, Settings: topology.Settings{Address: name}})
	require.NoError(t, err)
	session.goodbye()
	require.Equal(t, "127.0.0.1:"+port, l.target(t.Context(), "tcp", name, true))
	require.True(t, l.mistaken("db1", "db2"))
	require.False(t, l.mistaken("db1", "db1"))
	require.Equal(t, "10.0.0.1:3306", l.target(t.Context(), "tcp", "10.0.0.1:3306", true))
	answer(&net.DNSError{Err: "no such host", IsNotFound: true})
	require.Equal(t, name, l.target(t.Context(), "tcp", name, true))
	answer(nil)
	require.Equal(t, name, l.target(t.Context(), "tcp", name, true))
	require.False(t, l.mistaken("db1", "db2"), "the name led there")
}

// TestNameIsLookedUpForNewSessionsOnly: an operation that connects to a server which answers does not
// wait for a name server.
func TestNameIsLookedUpForNewSessionsOnly(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	f, _ := fleetOf(t, s)
	_, port, err := net.SplitHostPort(s.Addr())
	require.NoError(t, err)
	p := newProber(f, Server{User: "monitor", Settings: topology.Settings{Name: "s1", Address: "localhost:" + port}})
	defer func() { p.drop() }()
	lookups := 0
	p.srv.last.lookup = func(context.Context, string) ([]string, error) {
		lookups++
		return nil, nil
	}
	p.probe(t.Context())
	require.NotNil(t, p.sess)

	beside, err := (&turn{p: p}).connect(t.Context())
	require.NoError(t, err)
	beside.goodbye()
	require.Zero(t, lookups)
	p.drop()
	p.probe(t.Context())
	require.NotNil(t, p.sess)
	require.Equal(t, 1, lookups, "the name may lead to another address by now")
}
