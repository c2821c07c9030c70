package checks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// TestReplicasThatAreNotSeen: a monitor that is cut off from the replicas does not say that none
// is there, where the primary counts some.
func TestReplicasThatAreNotSeen(t *testing.T) {
	t.Parallel()
	status := func(clients string) *sqlrows.Table {
		var rows [][]*string
		for _, r := range [][2]string{{"Rpl_semi_sync_master_clients", clients}, {"Rpl_semi_sync_master_wait_sessions", "0"}, {"Rpl_semi_sync_master_yes_tx", "7"}} {
			rows = append(rows, []*string{&r[0], &r[1]})
		}
		return &sqlrows.Table{Columns: []string{"Variable_name", "Value"}, Rows: rows}
	}
	var a Acks
	faults := func() []snapshot.Fault {
		r := Report{Faults: []snapshot.Fault{{Code: topology.CodeCommitsWait, Server: "s1"}}}
		a.report(snapshottest.Env(), nil, &r)
		return r.Faults
	}
	require.Len(t, faults(), 1, "nothing is known")
	a.record(status("0"))
	require.Len(t, faults(), 1)
	a.record(status("2"))
	require.Empty(t, faults())
	require.False(t, a.stuck)
}

func TestWhenMySQLCommitsCountAsHanging(t *testing.T) {
	t.Parallel()
	set := func(numbers string) gtid.Set {
		s, err := gtid.ParseSet("3e11fa47-71ca-11e1-9e33-c80aa9429562:" + numbers)
		require.NoError(t, err)
		return s
	}
	for name, test := range map[string]struct {
		stuck      bool
		committing gtid.Set
		// io and received are those of s2. s3 is down.
		io, received string
		want         bool
	}{
		"cut off":                  {true, set("8-9"), "Connecting", "1-7", true},
		"cut off, unnoticed":       {true, set("8-9"), "Yes", "1-8", true},
		"received, then cut off":   {true, set("8-9"), "Connecting", "1-9", true},
		"acknowledgement was lost": {true, set("8-9"), "Yes", "1-9", false},
		"stopped by an operator":   {true, set("8-9"), "No", "1-7", false},
		"an ordinary commit":       {false, set("8-9"), "Yes", "1-7", false},
		"recovered since":          {true, gtid.Set{}, "Connecting", "1-7", false},
	} {
		s, a := snapshottest.New(election.Primary), Acks{server: "s1", stuck: test.stuck}
		s.Servers[0].Committing, s.Servers[2].Evidence = test.committing, topology.Refused
		link := &s.Servers[1].Replication[0]
		link.IO, link.Received = test.io, gtid.PositionOfSet(set(test.received))
		require.Equal(t, test.want, a.withheld(s, 0), name)
	}
}
