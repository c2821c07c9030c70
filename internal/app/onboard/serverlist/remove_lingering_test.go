package serverlist

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
)

func TestOnlyACertainThreadIsClosed(t *testing.T) {
	at := func(name string, ips ...string) accounts.Peer { return accounts.Peer{Name: name, IPs: ips} }
	db2, db3, elsewhere := at("", "10.0.0.2"), at("", "10.0.0.3"), at("", "10.0.0.9")
	for name, c := range map[string]struct {
		own, threads place
		want         uint64
	}{
		"by address":                    {place{db3}, place{db2, db3}, 2},
		"by resolved name":              {place{db3}, place{at("db3", "10.0.0.3"), db2}, 1},
		"by a withdrawn name":           {place{at("db3")}, place{db2, at("DB3.example")}, 2},
		"a namesake in another domain":  {place{at("db3", "10.0.0.3")}, place{db2, at("db3.other", "10.0.0.9")}, 0},
		"already gone":                  {place{db3}, place{db2}, 0},
		"two members on one host":       {place{db2}, place{db2, db2}, 0},
		"another reader on its host":    {place{db3}, place{db2, db3, db3}, 0},
		"it may have moved":             {place{db3}, place{db2, db3, elsewhere}, 0},
		"it may connect through db2":    {place{db3}, place{db2, db2, db3}, 0},
		"behind an address translation": {place{db3}, place{db2, elsewhere}, 0},
		"a host that was cut off":       {place{db3}, place{db2, at("")}, 0},
	} {
		var threads []dumpThread
		for i, from := range c.threads {
			threads = append(threads, dumpThread{uint64(i + 1), from})
		}
		id, certain := threadOf(c.own, []place{{db2}}, threads)
		require.Equal(t, c.want, id, name)
		require.Equal(t, c.want != 0, certain, name)
	}
}
