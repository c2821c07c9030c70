package view

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestLastResort(t *testing.T) {
	t.Parallel()
	lagging := func(name string, ms int64) ServerView {
		return ServerView{Name: name, Source: "s1", LagMS: &ms, facts: ServerFacts{EverSeen: true},
			Replication: []ReplicationView{{IO: "Connecting", SQL: "Yes"}},
			State:       []string{topology.LabelReplica, topology.LabelReadOnly, topology.LabelLagging}}
	}
	label := func(l string) func(*View, *ServerView) {
		return func(_ *View, s *ServerView) { s.State = append(s.State, l) }
	}
	stopIO := func(_ *View, s *ServerView) { s.State, s.Replication[0].IO = s.State[1:], "No" }
	primary := func(v *View, _ *ServerView) { v.Primary = &Endpoint{Name: "s1"} }
	for name, x := range map[string]struct {
		change func(v *View, s2 *ServerView)
		want   string
	}{
		"both lag":  {func(*View, *ServerView) {}, "s2s3"},
		"a primary": {primary, ""},
		"an offline primary": {func(v *View, s *ServerView) {
			primary(v, s)
			v.Servers[0].State = []string{topology.LabelOffline}
		}, "s2s3"},
		"a switchover":        {func(v *View, _ *ServerView) { v.Drain = &DrainView{Server: "s1"} }, ""},
		"a healthy replica":   {func(_ *View, s *ServerView) { s.State = s.State[:2] }, ""},
		"healthy, but silent": {func(_ *View, s *ServerView) { s.State, s.facts.SeenAt = s.State[:2], -time.Minute }, "s3"},
		"far behind":          {func(_ *View, s *ServerView) { *s.LagMS = 3_600_000 }, "s3"},
		"delayed":             {func(_ *View, s *ServerView) { s.Replication[0].DelaySeconds = 15 }, "s3"},
		"tainted":             {func(_ *View, s *ServerView) { s.Unfit = "reused GTIDs" }, "s3"},
		"drained":             {label(topology.LabelDrained), "s3"},
		"in maintenance":      {label(topology.LabelMaintenance), "s3"},
		"being rebuilt":       {label(topology.LabelRebuilding), "s3"},
		"offline":             {label(topology.LabelOffline), "s3"},
		"IO thread stopped":   {stopIO, "s2s3"},
		"by an unknown time":  {func(_ *View, s *ServerView) { s.LagAtLeast, s.LagSource = true, "gtid" }, "s3"},
		"stopped long ago":    {func(v *View, s *ServerView) { stopIO(v, s); s.LagAtLeast = true }, "s3"},
		"both stopped":        {func(v *View, s *ServerView) { stopIO(v, s); s.Replication[0].SQL = "No" }, "s3"},
	} {
		v := View{Tick: 1, facts: Facts{Deadline: time.Hour},
			Servers: []ServerView{{Name: "s1"}, lagging("s2", 15_000), lagging("s3", 17_000)}}
		v.Monitor.Timing.LeaseMS = 5000
		x.change(&v, &v.Servers[1])
		got := ""
		for _, s := range v.at(time.Second).Servers {
			if s.LastResort {
				got += s.Name
			}
		}
		require.Equal(t, x.want, got, name)
	}
}
