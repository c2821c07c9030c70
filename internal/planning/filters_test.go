package planning

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// ignoring gives a server replicate_ignore_db, or known settings without a filter.
func ignoring(databases string) change {
	return withFilters(map[string]string{"replicate_ignore_db": databases})
}

func withFilters(options map[string]string) change {
	return func(s *topology.Server) {
		s.Apply = topology.ParseApplySettings(options)
		for i := range s.Replication {
			s.Replication[i].Filters, s.Replication[i].Filtered = s.Apply.Filters, len(s.Apply.Filters) > 0
		}
	}
}

func settingsUnread(s *topology.Server) { s.Apply = topology.ApplySettings{} }

func filtersHidden(s *topology.Server) {
	s.Apply = topology.ApplySettings{Known: true, FiltersUnknown: true}
}

func TestWhichFilteredReplicasAreFit(t *testing.T) {
	t.Parallel()
	a, ab, ac := ignoring("a"), ignoring("a,b"), ignoring("a,c")
	leftover := withFilters(map[string]string{"replicate_do_db": "legacy"})
	tmp := withFilters(map[string]string{"replicate_wild_ignore_table": "%.tmp"})
	reports := withFilters(map[string]string{"replicate_wild_ignore_table": "%.tmp", "replicate_wild_do_table": "app.%"})
	for name, tc := range map[string]struct {
		s1, s2, s3 change
		fit        [2]bool
	}{
		"shared":                 {a, a, a, [2]bool{true, true}},
		"a wider replica":        {a, a, ab, [2]bool{true, false}},
		"a narrower replica":     {ab, ab, a, [2]bool{false, true}},
		"a wider primary":        {ab, a, a, [2]bool{true, true}},
		"a narrower primary":     {a, ab, ab, [2]bool{}},
		"each has other rows":    {ignoring("a,b,c"), ab, ac, [2]bool{}},
		"a primary's leftover":   {leftover, a, a, [2]bool{}},
		"an added do list":       {tmp, tmp, reports, [2]bool{true, false}},
		"an unread primary":      {settingsUnread, a, ab, [2]bool{}},
		"its filters are hidden": {filtersHidden, a, ab, [2]bool{}},
	} {
		for _, s3 := range []topology.Server{replica(3, 1, tc.s3), replica(3, 1, tc.s3, down)} {
			c := cluster(server(1, tc.s1), replica(2, 1, tc.s2), s3)
			fit := func(i int) bool { return len(topology.Unfit(c.Servers, c.Graph, 0, i)) == 0 }
			got := [2]bool{fit(1), fit(2)}
			require.Equal(t, tc.fit, got, name)
			require.Equal(t, tc.fit[0], topology.CannotRelay(c.Servers, c.Graph, 0, 1).Code == "", name)
		}
	}
}

func TestRebuildKeepsFilteredRows(t *testing.T) {
	t.Parallel()
	a, none := ignoring("a"), ignoring("")
	logFilter := func(s *topology.Server) { s.Apply.BinlogFiltered = true }
	empty := func(s *topology.Server) { s.Replication, s.BinlogState, s.SlavePos = nil, state(""), position("") }
	for name, tc := range map[string]struct {
		// earlier is the last transaction of an earlier primary. s3 is rebuilt, and all servers begin with the filter a.
		earlier    string
		s1, s2, s3 []change
		phase      operation.Phase
		refused    bool
	}{
		"a former primary":              {earlier: "0-3-50,", refused: true},
		"that is down":                  {earlier: "0-3-50,", s3: []change{down}, refused: true},
		"whose filter was removed":      {earlier: "0-3-50,", s3: []change{none}, refused: true},
		"whose successor's was removed": {earlier: "0-3-50,", s1: []change{none}, refused: true},
		"whose logs were deleted":       {earlier: "0-3-50,", s3: []change{empty}, refused: true},
		"whose flashback has failed":    {earlier: "0-3-50,", phase: operation.Replacing, refused: true},
		"whose data has been replaced":  {earlier: "0-3-50,", phase: operation.Copied},
		"with a binary log filter":      {earlier: "0-3-50,", s1: []change{none}, s3: []change{none, logFilter}, refused: true},
		"with hidden filters":           {earlier: "0-3-50,", s1: []change{filtersHidden}, s3: []change{none}, refused: true},
		"with unread settings":          {earlier: "0-3-50,", s1: []change{settingsUnread}, s3: []change{none}, refused: true},
		"beside a filtered replica":     {earlier: "0-3-50,", s1: []change{none}, s3: []change{none}},
		"always a replica":              {earlier: "0-2-50,"},
		"a copy of a lost primary":      {earlier: "0-2-50,", s2: []change{down}, refused: true},
		"a copy of a removed primary":   {earlier: "0-9-50,", refused: true},
		"a copy of a wiped primary":     {earlier: "0-2-50,", s2: []change{empty}, refused: true},
		"copied from a lost donor":      {earlier: "0-2-50,", s2: []change{down}, phase: operation.Copied, refused: true},
		"the primary filters its log":   {earlier: "0-3-50,", s1: []change{none, logFilter}, s3: []change{none}, refused: true},
		"a filter of its own":           {earlier: "0-9-50,", s1: []change{none}},
		"a new server":                  {earlier: "0-9-50,", s3: []change{empty}},
		"narrower than the primary":     {earlier: "0-2-50,", s3: []change{none}, refused: true},
		"narrower than the only writer": {s3: []change{none}},
	} {
		with := func(more []change) []change {
			return append([]change{a, func(s *topology.Server) { s.BinlogState = state(tc.earlier + "0-1-100") }}, more...)
		}
		c := cluster(server(1, with(tc.s1)...), replica(2, 1, with(tc.s2)...), replica(3, 1, append(with(tc.s3), looked)...))
		f := facts(begun(tc.phase))
		_, err := PlanRebuild(c, policy(copied), Request{To: "s3"}, f)
		if !tc.refused {
			require.NoError(t, err, name)
			continue
		}
		f.Clients = 1
		_, err = PlanRebuild(c, policy(copied), Request{To: "s3"}, f)
		refusal, _ := errors.AsType[*operation.RefusedError](err)
		require.Equal(t, "filtered_rows", refusal.Refusals[0].Code, "%s: advice quotes the first refusal", name)
		plan, err := PlanRebuild(c, policy(copied), Request{To: "s3", Force: true}, f)
		require.NoError(t, err, name)
		require.Contains(t, plan.Overrides[0], "only copy", name)
		require.Contains(t, plan.Reason, "rows that filters have kept", name)
	}
}
