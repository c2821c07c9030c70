package advertise

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func (st *stage) promoteS3() {
	st.Servers[2].ReadOnly = topology.No
	st.Servers[2].Replication = nil
}

func (st *stage) recordS3() {
	st.Unread = false
	st.Recorded = "s3"
	st.RecordedAt = st.Now
	st.Replaced = map[string]bool{"s1": true}
}

func TestNewRivalEndsTheRememberedPublication(t *testing.T) {
	st := newcomer(topology.Answered)
	st.Unread = true
	st.promoteS3()
	st.previous = newcomer(topology.Answered).Servers
	o, _ := st.decide(memory{current: "s1", advertised: "s1"})
	require.Empty(t, o.Name)

	st.previous = st.Servers
	o, _ = st.decide(memory{current: "s1", advertised: "s1"})
	require.Equal(t, "s1", o.Name, "s1 was published beside that rival")
}

func TestStaleLockIsNotInherited(t *testing.T) {
	for name, c := range map[string]struct {
		followedFor time.Duration
		want        string
	}{
		"the lock may be older than the rival": {time.Second, ""},
		"s1 was published long afterward":      {time.Minute, "s1"},
	} {
		st := newcomer(topology.Answered)
		st.Unread = true
		st.promoteS3()
		st.Graph = topology.NewGraph(st.Servers)
		m := memory{current: "s1", advertised: "s1", followed: true}
		earlier := *st.Snapshot
		earlier.Now -= time.Second + c.followedFor
		m.noteContest(Input{Snapshot: &earlier, previous: newcomer(topology.Answered).Servers}, "s1")

		st.previous = st.Servers
		o, _ := st.decide(m)
		require.Equal(t, c.want, o.Name, name)
	}
}

func TestNewerStoredPromotionBeatsMemory(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*stage)
		want   string
	}{
		"the successor is out of sight":   {func(*stage) {}, ""},
		"it has been demoted since":       {func(st *stage) { st.Servers[2].Evidence = topology.Answered }, "s1"},
		"s1 has been promoted again":      {func(st *stage) { st.Successor = "s1" }, "s1"},
		"s1 was published long afterward": {func(st *stage) { st.RecordedAt -= time.Minute }, "s1"},
	} {
		st := newcomer(topology.Answered)
		st.Servers[2].Evidence = topology.TimedOut
		st.Unread = true
		o, m := st.decide(memory{current: "s1", advertised: "s1"})
		require.Equal(t, "s1", o.Name, name)
		st.recordS3()
		c.change(&st)
		o, _ = st.decide(m)
		require.Equal(t, c.want, o.Name, name)
	}
}

func TestRecordedSuccessorNeedsNeitherReplicasNorWrites(t *testing.T) {
	last, err := gtid.ParsePosition("0-1-7")
	require.NoError(t, err)
	for name, c := range map[string]struct {
		change func(*stage)
		want   string
	}{
		"the last commit of s1 waits":   {func(*stage) {}, "s3"},
		"a replica has acknowledged it": {func(st *stage) { st.Servers[1].CurrentPos = last }, "s1"},
		"a silent one may have":         {func(st *stage) { st.Servers[1].Evidence = topology.TimedOut }, "s1"},
		"it needed no acknowledgement":  {func(st *stage) { st.Servers[0].SemiSync.PrimaryOn = false }, "s1"},
	} {
		st := newcomer(topology.Answered)
		st.Election.Role = election.Primary
		st.promoteS3()
		st.recordS3()
		st.Predecessor, st.Successor = "s1", "s3"
		st.Servers[0].CurrentPos = last
		c.change(&st)
		_, m := st.decide(memory{})
		require.Equal(t, c.want, m.current, name)
	}
}
