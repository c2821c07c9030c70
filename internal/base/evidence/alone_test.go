package evidence

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestAloneRow(t *testing.T) {
	for name, tc := range map[string]struct {
		row       Alone
		permitted string
		// barred are the servers that have a rival.
		barred []string
	}{
		"no copy names a server": {row: Alone{{On: "a", Version: 2}, {On: "b", Version: 2}}},
		"both copies name it":    {Alone{{"a", "a", 1, false}, {"b", "a", 1, false}}, "a", []string{"b"}},
		"its own copy is not written yet": {
			Alone{{"a", "", 1, false}, {"b", "a", 2, false}}, "", []string{"b"}},
		"its own copy has been cleared since": {row: Alone{{"a", "", 3, true}, {"b", "a", 2, false}}},
		"only another copy has been cleared": {
			Alone{{"a", "", 0, true}, {"b", "", 9, false}, {"c", "a", 2, false}}, "", []string{"b"}},
		"a forced claim outranks the copy of the former primary": {
			Alone{{"a", "a", 3, false}, {"b", "b", 1003, false}}, "b", []string{"a"}},
		"two claims with the same version": {Alone{{"a", "a", 3, false}, {"b", "b", 3, false}}, "", []string{"a", "b"}},
		"a remembered copy is newer":       {Alone{{"a", "a", 3, true}, {"b", "", 2, false}}, "a", []string{"b"}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, server := range []string{"a", "b"} {
				require.Equal(t, server == tc.permitted, tc.row.Permits(server), server)
				require.Equal(t, slices.Contains(tc.barred, server), len(tc.row.Rivals(server)) > 0, server)
			}
		})
	}
}

func TestOutdatedCopyNeitherBarsNorPermits(t *testing.T) {
	row := Alone{{"a", "a", 3, true}, {"b", "", 4, false}}
	require.Empty(t, row.Rivals("b"))
	require.False(t, row.Permits("a"))
	require.False(t, row.InUse())
}

// aloneServer answers, is read-only, and has logged a state.
func aloneServer(t *testing.T, name string, id uint64, state string) topology.Server {
	logged, err := gtid.ParseState(state)
	require.NoError(t, err)
	return topology.Server{Name: name, Votes: 1, Evidence: topology.Answered, ServerID: id, ReadOnly: topology.Yes,
		BinlogState: logged, BinlogPos: logged.Position(), CurrentPos: logged.Position()}
}

func TestNamedServerYieldsOnlyIfItCanConfirmNothingAndHasNothingMore(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(a *topology.Server)
		yields bool
	}{
		"it is level":                      {func(*topology.Server) {}, true},
		"it is replaced after its restart": {func(a *topology.Server) { a.Evidence = topology.Outdated }, true},
		"it is down":                       {func(a *topology.Server) { a.Evidence = topology.Refused }, false},
		"it is writable":                   {func(a *topology.Server) { a.ReadOnly = topology.No }, false},
		"it has written more":              {func(a *topology.Server) { *a = aloneServer(t, "a", 1, "0-1-6") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := Scene{Servers: []topology.Server{aloneServer(t, "a", 1, "0-1-5"), aloneServer(t, "b", 2, "0-1-5")}}
			tc.change(&f.Servers[0])
			require.Equal(t, tc.yields, f.Unrivalled(1, Alone{{On: "b", Names: "a", Version: 1}}).OK())
		})
	}
}

// TestAloneQuorumsIntersect tries every set of copies, for every distribution of up to two votes among a pair and two other servers.
func TestAloneQuorumsIntersect(t *testing.T) {
	names := []string{"a", "b", "c", "d"}
	subset := func(bits int) []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return bits>>slices.Index(names, name)&1 == 0 })
	}
	parted := 0
	for _, mode := range []election.Mode{election.MajorityOfAll, election.MajorityOfRunning, election.None} {
		for votes := range 81 {
			q := AloneQuorum{Mode: mode}
			for _, name := range names {
				q.Servers, votes = append(q.Servers, topology.Server{Name: name, Votes: votes % 3}), votes/3
			}
			for written := range 16 {
				for read := range 16 {
					if q.ToPart(0, 1, subset(written)) && q.ToLead(1, subset(read)) {
						parted++
						require.NotZero(t, written&read, "%v: written on %v, read on %v", mode, subset(written), subset(read))
					}
				}
			}
		}
	}
	require.NotZero(t, parted)
}

func TestUnfinishedCopyIsNotOfferedAsThePrimary(t *testing.T) {
	var partner topology.Server
	partner.Name = "s2"
	rival := Reason{Code: CodeSuspended, Server: "s1"}
	require.Contains(t, rival.UnlessRecovered(&partner).Remedy, "lockstepctl recover s2")
	partner.Rebuilding = "its rebuild has not ended"
	require.NotContains(t, rival.UnlessRecovered(&partner).Remedy, "lockstepctl recover")
	require.Contains(t, rival.UnlessRecovered(&partner).Remedy, "backup")
}
