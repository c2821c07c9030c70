package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestPlaceholderHidesNothing(t *testing.T) {
	t.Parallel()
	at := func(logged, upTo string) change {
		return func(s *topology.Server) {
			s.BinlogPos, s.SlavePos, s.CurrentPos = position(logged), position(upTo), position(upTo)
			s.BinlogState, _ = gtid.ParseState(logged)
		}
	}
	unfiltered := func(s *topology.Server) { s.Apply.Omissions = nil }
	onlyApp := func(s *topology.Server) {
		s.Apply.Filters = []string{"replicate_do_db=app"}
		for i := range s.Replication {
			s.Replication[i].Filters = s.Apply.Filters
		}
	}
	lagging, newDomain := at("0-1-90", "0-1-95"), at("0-1-90", "0-1-100,7-1-5")
	for name, tc := range map[string]struct {
		s1, s2, s3 []change
		// watched is set if the monitor has seen the binary logs keep up.
		watched, want bool
		gap           string
	}{
		"both have filtered it":          {want: true},
		"the primary is down":            {s1: []change{down}, want: true},
		"s3 lags":                        {s3: []change{lagging}, watched: true, want: true},
		"s3 failed long ago":             {s3: []change{at("0-1-50", "0-1-50"), down}, watched: true, want: true},
		"s2 has restarted":               {gap: "0-0-100", want: true},
		"s2 may have been restored":      {s3: []change{lagging}, gap: "0-0-95", watched: true},
		"nothing proves a filter":        {s3: []change{lagging}},
		"s2 has logged everything":       {s2: []change{at("0-1-100", "0-1-100")}, watched: true},
		"s2 has skipped it":              {s3: []change{at("0-1-100", "0-1-100")}, watched: true},
		"no filters":                     {s1: []change{unfiltered}, s2: []change{unfiltered}, s3: []change{unfiltered}},
		"the primary has no filter":      {s1: []change{unfiltered}},
		"s3 has no filter":               {s3: []change{unfiltered}, watched: true},
		"s2 had another filter":          {s2: []change{func(s *topology.Server) { s.Suspect = true }}},
		"only a wider s3 has the gap":    {s3: []change{onlyApp}},
		"s3 is wider":                    {s3: []change{onlyApp}, watched: true, want: true},
		"s3 has just failed":             {s3: []change{down}, watched: true},
		"s3 is in maintenance":           {s3: []change{func(s *topology.Server) { s.Maintenance = true }}},
		"s3 cannot be rewound":           {s2: []change{newDomain}, s3: []change{newDomain}},
		"s3 would filter it out as well": {s1: []change{onlyApp}, s2: []change{onlyApp}, s3: []change{onlyApp}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tail := []change{sharedFilter, at("0-1-90", "0-1-100")}
			c := cluster(server(1, append([]change{sharedFilter}, tc.s1...)...),
				replica(2, 1, append(tail, tc.s2...)...), replica(3, 1, append(tail, tc.s3...)...))
			c.Histories = map[string]History{"s2": {Known: true, Oldest: position(tc.gap)}}
			if tc.watched {
				c.Logging = c.Logging.after(list(server(1), filtering(2, "0-1-90", "0-1-90"), filtering(3, "0-1-90", "0-1-90")))
			}
			c.Logging = c.Logging.after(c.Servers)
			due := newPlanner(c, policy()).planPlaceholders(c.Servers[1]).due(c)
			if !tc.want {
				require.Empty(t, due)
				return
			}
			require.Len(t, due, 1)
			require.Equal(t, "0-1-100", due[0].ID.String())
		})
	}
}

func TestFilteredTransactionsCountAsApplied(t *testing.T) {
	t.Parallel()
	s := filtering(2, "0-1-90", "0-1-100")
	s.BinlogState, _ = gtid.ParseState("0-1-90")
	require.False(t, hasApplied(s, position("0-1-95")))
	require.True(t, hasPassed(s, position("0-1-95")))
	require.False(t, hasPassed(s, position("0-1-101")))
	require.False(t, hasPassed(s, position("0-3-95")))
}
