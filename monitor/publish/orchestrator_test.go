package publish

import (
	"context"
	"errors"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// orchestratorContract checks a store with the prefix mysql/master; get reads a key below that.
func (p place) orchestratorContract(t *testing.T, store Store, get func(key string) string) {
	p.ready(t, store)
	put := func(address string, version uint64) uint64 {
		next, err := store.Put(t.Context(), "orders", Values{Epoch: strconv.FormatUint(version+1, 10), Address: address}, version)
		require.NoError(t, err)
		return next
	}
	keys := func() []string {
		return []string{get("orders"), get("orders/hostname"), get("orders/port"), get("orders/ipv4"), get("orders/ipv6")}
	}
	first := put("[fd00::1]:3306", 0)
	require.Equal(suite.Safety(t), []string{"[fd00::1]:3306", "fd00::1", "3306", "", "fd00::1"}, keys())
	second := put("10.0.0.2:3307", first)
	want := []string{"10.0.0.2:3307", "10.0.0.2", "3307", "10.0.0.2", ""}
	require.Equal(suite.Safety(t), want, keys())
	kept, err := store.Keep(t.Context(), "orders")
	require.NoError(t, err)
	require.True(t, kept)
	require.Zero(suite.Safety(t), put("10.0.0.9:1", first))
	require.Equal(suite.Safety(t), want, keys(), "a late write changes nothing")
	_, err = store.Withdraw(t.Context(), "orders", put("", second))
	require.NoError(t, err)
	require.Equal(suite.Safety(t), want, keys(), "the last primary stays")
}

func TestOrchestratorKeysFollowTheDNS(t *testing.T) {
	ips := []string{"10.0.0.1"}
	o := orchestratorKeys{prefix: "p", clusters: map[string]*masterState{"c": {names: &dialer.Resolver{
		LookupHost: func(context.Context, string) ([]string, error) {
			if ips == nil {
				return nil, errors.New("server misbehaving")
			}
			return ips, nil
		}}}}}
	writes := func(address, ipv4 string) {
		t.Helper()
		require.Contains(t, o.pairs(t.Context(), "c", address), keyValue{"p/c/ipv4", ipv4})
		o.commit("c")
	}
	writes("db1:3306", "10.0.0.1")
	for _, ips = range [][]string{{"10.0.0.7", "10.0.0.1"}, nil} {
		require.False(t, o.outdated(t.Context(), "c"))
	}
	writes("db2:3306", "")
	ips = []string{"10.0.0.2"}
	for range 2 {
		require.True(t, o.outdated(t.Context(), "c"), "until it is written")
	}
	writes("db2:3306", "10.0.0.2")
}
