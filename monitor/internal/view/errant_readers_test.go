package view

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestMessageSaysWhetherAnErrantReplicaGetsReaders(t *testing.T) {
	t.Parallel()
	const stop = "; to stop that, run lockstepctl drain set s3."
	for want, x := range map[string]struct {
		changedRows  bool
		marksOfOther replica.Problems
		notFollowing []string
	}{
		"s3 still gets new readers" + stop:                                          {},
		"s3 gets no new readers while another replica can serve them.":              {changedRows: true},
		"s3 gets no new readers here, but may still get some from m2.":              {changedRows: true, notFollowing: []string{"m2"}},
		"s3 still gets new readers, because no other replica can serve them" + stop: {changedRows: true, marksOfOther: replica.Drained},
	} {
		v := &View{}
		for _, name := range []string{"s2", "s3"} {
			v.Servers = append(v.Servers, ServerView{Name: name, State: []string{topology.LabelReplica, topology.LabelRunning}})
		}
		s3 := &v.Servers[1]
		v.Servers[0].facts.Marks.Problems, s3.facts.ChangedRows, s3.NotFollowing = x.marksOfOther, x.changedRows, x.notFollowing
		AvoidErrant(v, v)
		require.Equal(t, want, diagnoser{v}.describeReaders(s3))
		require.Equal(t, x.changedRows && x.marksOfOther == 0, replica.FromLabels(s3.State).Has(replica.Drained), want)
	}
}
