package assess

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

func inSites(sites string) change {
	return func(_ *Input, s servers) {
		for i := range s {
			s[i].Site = sites[i : i+1]
		}
	}
}

func quietS2(in *Input, s servers) {
	in.Sight.Policy.CrossSiteSemiSync, in.EpochKept, s[1].SemiSync.ReplicaOn = true, true, false
	in.Sight.Gaps = map[string]evidence.Gap{"s2": {Quiet: true}}
}

// strayS2 has s2 replicate from outside the cluster, so that the epoch does not leave it out.
func strayS2(in *Input, s servers) {
	s[1].Replication[0].Host, s[1].Replication[0].SourceServerID, in.Sight.Gaps = "elsewhere", 99, nil
}

func TestLossOfEachSite(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		sites   string
		changes []change
		want    []readiness.Outcome
	}{
		"one site":     {"aaa", nil, nil},
		"one in each":  {"abc", nil, []readiness.Outcome{"failover", "continue", "continue"}},
		"two sites":    {"aab", nil, []readiness.Outcome{"stop", "continue"}},
		"a neighbor":   {"aabbc", nil, []readiness.Outcome{"wait", "continue", "continue"}},
		"with the key": {"aabbc", []change{quietS2}, []readiness.Outcome{"failover", "continue", "continue"}},
		"not stored": {"aabbc", []change{quietS2, func(in *Input, _ servers) { in.EpochKept = false }},
			[]readiness.Outcome{"wait", "continue", "continue"}},
		"another source": {"aabbc", []change{quietS2, strayS2}, []readiness.Outcome{"wait", "continue", "continue"}},
		"one is down": {"aabbc", []change{quietS2, func(_ *Input, s servers) { s[4].Evidence = topology.Refused }},
			[]readiness.Outcome{"stop", "stop", "continue"}},
		"paused": {"aabbc",
			[]change{quietS2, func(in *Input, _ servers) { in.Monitors = []readiness.Blocker{{Code: readiness.CodePaused}} }},
			[]readiness.Outcome{"wait", "continue", "continue"}},
		"unverified": {"abc", []change{func(in *Input, _ servers) { in.LoginUnverified = true }},
			[]readiness.Outcome{"unknown", "continue", "continue"}},
		"same_site_only": {"aabbc", []change{quietS2, func(in *Input, _ servers) { in.Sight.Policy.SameSiteOnly = true }},
			[]readiness.Outcome{"wait", "continue", "continue"}},
	} {
		v, _ := Readiness(input(t, len(x.sites), append(x.changes, inSites(x.sites))...))
		var got []readiness.Outcome
		for _, l := range v.Sites {
			got = append(got, l.Outcome)
		}
		require.Equal(t, x.want, got, "%s: %v", name, v.Sites)
	}
}

func TestSiteRemedies(t *testing.T) {
	t.Parallel()
	first := func(sites string, changes ...change) readiness.SiteLoss {
		v, _ := Readiness(input(t, len(sites), append(changes, inSites(sites))...))
		return v.Sites[0]
	}
	require.Contains(t, first("aab").Remedy, "place fewer than half")
	require.Contains(t, first("aabbc", func(_ *Input, s servers) { s[4].Evidence = topology.Refused }).Remedy, "start s5")

	l := first("aabbc", quietS2, func(_ *Input, s servers) {
		s[2].Promotion, s[3].Promotion, s[4].Promotion = topology.MustNot, topology.MustNot, topology.MustNot
	})
	require.Contains(t, l.Text, "s2: it is in the same site")
	require.NotContains(t, l.Remedy, "s2")

	require.Contains(t, first("aabbc", quietS2, func(in *Input, s servers) {
		in.EpochKept, in.Startups = false, map[string]evidence.Startup{"s2": {Off: true}}
		s[1].StartedAt = time.Hour
	}).Remedy, "checked how s2 has restarted")
}

func TestLastServerNeedsMoreServers(t *testing.T) {
	t.Parallel()
	v, _ := Readiness(input(t, 1))
	require.Contains(t, v.Blockers[0].Remedy, "lockstepctl server add, and then run lockstepctl prepare")
}
