package view

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/commits"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestAppliedStandsInWhereNoChannelIsVisible(t *testing.T) {
	primary := ServerView{Name: "s1", ServerID: 1, ReadOnly: new(false), BinlogPos: "0-1-5", CurrentPos: "0-1-5"}
	for name, x := range map[string]struct {
		change func(*ServerView)
		has    bool
	}{
		"has applied it": {func(*ServerView) {}, true},
		"is behind":      {func(s *ServerView) { s.CurrentPos = "0-1-4" }, false},
		"has diverged":   {func(s *ServerView) { s.CurrentPos = "0-3-7" }, false},
		"is writable":    {func(s *ServerView) { s.ReadOnly = new(false) }, false},
		"asynchronous":   {func(s *ServerView) { s.SemiSync.Replica = false }, false},
		"other source":   {func(s *ServerView) { s.Replication = []ReplicationView{{SourceID: 9}} }, false},
	} {
		replica := ServerView{Name: "s2", ServerID: 2, ReadOnly: new(true), CurrentPos: "0-1-5", SemiSync: &SemiSyncView{Replica: true}}
		x.change(&replica)
		r := View{Servers: []ServerView{primary, replica}}.ReplicationOf(primary, time.Now(), nil)
		require.Equal(t, x.has, r.Has(r.Logged), name)
	}
}

func TestStallNeedsTwoRoundsWithoutProgress(t *testing.T) {
	type round struct {
		logged, received string
		stalled          bool
	}
	for name, rounds := range map[string][]round{
		"idle":    {{"0-1-5", "0-1-5", false}, {"0-1-5", "0-1-5", false}, {"0-1-6", "0-1-5", false}, {"0-1-6", "0-1-6", false}},
		"busy":    {{"0-1-20", "0-1-5", false}, {"0-1-30", "0-1-15", false}, {"0-1-40", "0-1-25", false}},
		"cut off": {{"0-1-6", "0-1-5", false}, {"0-1-7", "0-1-5", true}, {"0-1-7", "0-1-5", true}, {"0-1-9", "0-1-7", false}},
		"silent":  {{"0-1-6", "0-1-5", false}, {"0-1-7", "0-1-5", false}},
		"unseen":  {{"0-1-6", "", false}, {"0-1-7", "", false}},
	} {
		var r *commits.Replication
		for i, x := range rounds {
			primary := ServerView{Name: "s1", ServerID: 1, Evidence: "answered", BinlogPos: x.logged}
			replica := ServerView{Name: "s2", ServerID: 2, Evidence: "answered", ReadOnly: new(true), CurrentPos: "0-1-1"}
			third := ServerView{Name: "s3", Evidence: topology.Refused.String()}
			if name == "silent" { // it may be the replica that acknowledges
				third.Evidence = topology.TimedOut.String()
			}
			if x.received != "" {
				replica.Replication = []ReplicationView{{SourceID: 1, Received: x.received}}
			}
			for range 2 { // a router gets the same probes in several views
				r = View{Servers: []ServerView{primary, replica, third}}.ReplicationOf(primary, time.Unix(int64(i), 0), r)
				require.Equal(t, x.stalled, r.Stalled, "%s, round %d", name, i)
			}
		}
	}
}
