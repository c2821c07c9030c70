package view

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestLonePrimaryHasAllDataOnlyIfThatIsCertain(t *testing.T) {
	t.Parallel()
	const certain, conditional, silent = `write to it\. s1 has all data\.$`, `s1 has all data, unless`, `write to it\.$`
	for name, c := range map[string]struct {
		change func(*View)
		want   string
	}{
		"a witness keeps the majority": {func(*View) {}, certain},
		"the majority is lost":         {func(v *View) { v.Primary = nil }, conditional},
		"each side has a majority":     {func(v *View) { v.Monitor.Majority.Mode = election.MajorityOfRunning }, conditional},
		"the primary has restarted":    {func(v *View) { v.Servers[0].facts.StartedAt = 2 * time.Hour }, silent},
		"the primary is read-only":     {func(v *View) { v.Servers[0].ReadOnly = new(true) }, silent},
		"s2 was not seen to follow it": {func(v *View) { v.Servers[1].Source = "" }, silent},
		"asynchronous replication":     {func(v *View) { v.Servers[0].SemiSync = nil }, "write to it through Lockstep"},
		"s2 had errant transactions":   {func(v *View) { v.Servers[1].facts.BeyondSource = true }, silent},
		"a replica is still connected": {func(v *View) { v.facts.Deserted = "" }, "write to it through Lockstep"},
		"another monitor reaches s2":   {func(v *View) { v.Servers[1].facts.ReachedBy = "m2" }, "^$"},
	} {
		v := View{Primary: &Endpoint{Name: "s1"}, Servers: []ServerView{
			{Name: "s1", Evidence: topology.Answered.String(), ReadOnly: new(false), SemiSync: &SemiSyncView{Lossless: true}},
			{Name: "s2", State: []string{topology.LabelDown}, Source: "s1", facts: ServerFacts{EverSeen: true, SeenAt: time.Hour}},
			{Name: "s3", State: []string{topology.LabelWitness}},
		}}
		v.facts.Outage.Primary, v.facts.Deserted, v.Monitor.Majority.Mode = "s1", "s1", election.MajorityOfAll
		c.change(&v)
		text := ""
		if lone, found := v.findLonePrimary(); found {
			text = sentences(lone.effect(), lone.data())
		}
		require.Regexp(t, c.want, text, name)
	}
}
