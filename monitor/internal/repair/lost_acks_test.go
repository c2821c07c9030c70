package repair

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func at(text string) gtid.Position {
	p, err := gtid.ParsePosition(text)
	if err != nil {
		panic(err)
	}
	return p
}

// acknowledgementLost has commits wait on s1, although s2 has received them.
func acknowledgementLost(in *Input) {
	p, r := &in.Servers[0], &in.Servers[1]
	p.Flavor, p.BinlogPos, in.CommitsWaiting = topology.MariaDB, at("0-1-9,1-1-4"), true
	p.SemiSync = topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1 << 60, WaitPoint: "AFTER_SYNC", WaitNoReplica: true}
	r.SemiSync.ReplicaOn, r.Replication[0].Received = true, p.BinlogPos
	in.Previous = slices.Clone(in.Servers)
}

func TestCommitsAreReleasedOnlyIfAReplicaHasThem(t *testing.T) {
	const all = "0-1-9,1-1-4"
	receives := func(text string) func(*Input) {
		return func(in *Input) { in.Servers[1].Replication[0].Received = at(text) }
	}
	for name, x := range map[string]struct {
		change func(*Input)
		logged string // when the waiting session is found
		killed bool
	}{
		"it has all":                 {func(*Input) {}, all, true},
		"the write probe has failed": {func(in *Input) { in.Servers[0].Evidence = topology.WriteFailed }, all, true},
		"more was logged since":      {func(*Input) {}, "0-1-10,1-1-4", false},
		"the position is unreadable": {func(*Input) {}, "", false},
		"it lacks the last commit":   {receives("0-1-8,1-1-4"), all, false},
		"it lacks a domain":          {receives("0-1-9"), all, false},
		"it has another's commit":    {receives("0-3-9,1-1-4"), all, false},
		"it does not acknowledge":    {func(in *Input) { in.Servers[1].SemiSync.ReplicaStatus = topology.No }, all, false},
		"a failover has stopped it":  {func(in *Input) { in.Servers[1].Replication[0].IO = "No" }, all, false},
		"it does not answer":         {func(in *Input) { in.Servers[1].Evidence = topology.TimedOut }, all, false},
		"the primary is being moved": {func(in *Input) { in.Operating = true }, all, false},
		"its GTIDs were reused":      {func(in *Input) { in.Servers[1].Suspect = true }, all, false},
		"it may have a lost commit":  {func(in *Input) { in.StalePositions = []string{"s2"} }, all, false},
		"the primary has restarted":  {func(in *Input) { in.Primary.Unverified = true }, all, false},
		"the primary is logging":     {func(in *Input) { in.Previous[0].BinlogPos = at("0-1-8,1-1-4") }, all, false},
	} {
		in := healthy()
		acknowledgementLost(in)
		x.change(in)
		answer := sqlrows.Table{Columns: []string{"query_id", "position"}, Rows: [][]*string{{new("77"), &x.logged}}}
		var sent []string
		for _, f := range releaseCommits.Plan(in) {
			for _, kill := range f.Then(answer.Row(0)) {
				sent = append(sent, kill.Call.SQL)
			}
		}
		require.Equal(t, map[bool][]string{true: {"KILL QUERY ID 77"}}[x.killed], sent, name)
	}
}

func TestReleasesDoNotHideAPrimaryThatGetsNoAcknowledgements(t *testing.T) {
	in := healthy()
	acknowledgementLost(in)
	for range maxReleases {
		in.Attempts.Record(releaseCommits, releaseCommits.Plan(in)[0], 0, operation.Answer{}, sqlrows.Row{})
	}
	require.Empty(t, due(in))
	in.CommitsWaiting = false
	require.Empty(t, due(in))
	in.CommitsWaiting = true
	require.Equal(t, []string{"release_commits s1"}, due(in))
}
