package view

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAppliedStandsInWhereNoChannelIsVisible(t *testing.T) {
	primary := ServerView{Name: "s1", ServerID: 1, ReadOnly: new(false), BinlogPos: "0-1-5", CurrentPos: "0-1-5"}
	for name, x := range map[string]struct {
		change func(*ServerView)
		has    bool
	}{
		"has applied it": {func(*ServerView) {}, true},
		"is behind":      {func(s *ServerView) { s.CurrentPos = "0-1-4" }, false},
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
