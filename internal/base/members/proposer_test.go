package members

import (
	"math/bits"
	"testing"

	"github.com/stretchr/testify/require"
)

// holding returns the copies of a set of servers, which all have a list.
func holding(l List, set uint8) Copies {
	cs := Copies{ByServer: map[string]Copy{}, Excused: map[string]bool{}}
	for i := range 8 {
		if set>>i&1 == 1 {
			cs.ByServer[serverName(i)] = Copy{List: Ranked[List]{Rank{Version: l.Version}, l}}
		}
	}
	return cs
}

// A release has stored the list that gave c its vote. Then b was lost, and a monitor starts that knows nothing else.
func TestNextChangeNeedsNoFormerMajority(t *testing.T) {
	current := decode[List]([]byte(`{"version":4,"servers":[{"name":"a","address":"a:3306","votes":1},` +
		`{"name":"b","address":"b:3306","votes":1},{"name":"c","address":"c:3306","votes":1,"added":true}],"former":["a","b"]}`))
	want := current.With(Member{Name: "b", Address: "b:3306", State: Leaving})
	propose := func(cs Copies) (chosen List) {
		var p Proposer
		for range 3 {
			var write Copy
			write, chosen = p.Step(current, cs, want)
			for name, c := range cs.ByServer {
				cs.ByServer[name] = c.Merge(write)
			}
		}
		return chosen
	}
	require.Equal(t, want, propose(holding(current, 0b101)))
	require.Zero(t, propose(holding(current, 0b001)))
}

// For every change of one vote among up to seven servers, the servers that lack a stored list are no majority of the one before it.
// Servers that are excused count for neither.
func TestStoredListEndsThePreviousOne(t *testing.T) {
	const servers = 7
	for n := 1; n < servers; n++ {
		before := List{Version: 1}
		for i := range n {
			before = before.With(Member{Name: serverName(i), Votes: 1})
		}
		for _, changed := range []Member{{Name: serverName(n), Votes: 1}, {Name: serverName(n)}, {Name: serverName(0)}} {
			next := before.With(changed)
			for running := range uint8(1 << servers) {
				for has := running; has > 0; has = (has - 1) & running {
					cs, voters := holding(next, has), running&(1<<n-1)
					for i := range servers {
						cs.Excused[serverName(i)] = running>>i&1 == 0
					}
					survives := 2*bits.OnesCount8(voters&^has) > bits.OnesCount8(voters)
					require.False(t, cs.Stored(next) && survives, "%d voters, %+v, running %b, stored on %b", n, changed, running, has)
				}
			}
		}
	}
}

// Two successive primary monitors can each have written a status with the same rank.
func TestNewestDoesNotDependOnMapOrder(t *testing.T) {
	cs := Copies{ByServer: map[string]Copy{}}
	for _, server := range []string{"s3", "s1", "s2"} {
		cs.ByServer[server] = Copy{Status: Ranked[Status]{Rank{Version: 1, Ballot: 1}, Status{Request: server}}}
	}
	for range 100 {
		require.Equal(t, "s1", cs.Newest().Status.Value.Request)
	}
}
