package checks

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// stoppedByFlush returns a cluster whose former primary s2 has stopped because of its errant transaction 0-2-11.
func stoppedByFlush(t *testing.T) *snapshot.Snapshot {
	t.Helper()
	s := &snapshot.Snapshot{}
	s.Election.Role, s.Primary.Current = election.Primary, "s1"
	for i, state := range []string{"0-2-5,0-1-20", "0-1-10,0-2-11", "0-2-5,0-1-20"} {
		sv := loggedUpTo(t, state)
		sv.Name, sv.Address, sv.ServerID = fmt.Sprint("s", i+1), fmt.Sprintf("s%d:3306", i+1), uint64(i+1)
		sv.Evidence, sv.EverSeen, sv.ReplicationKnown, sv.Flavor = topology.Answered, true, true, topology.MariaDB
		sv.BinlogPos, sv.SlavePos = sv.BinlogState.Position(), writtenByS1(10)
		sv.Replication[0] = topology.Replication{Host: "s1", Port: 3306, SourceServerID: 1, IO: "Yes", SQL: "Yes"}
		s.Servers = append(s.Servers, *sv)
	}
	s.Servers[0].Replication = nil
	link := &s.Servers[1].Replication[0]
	link.SQL, link.SQLErrno, link.SQLError = "No", 1950, refuses11
	return s
}

func writtenByS1(seq int) gtid.Position {
	p, _ := gtid.ParsePosition(fmt.Sprint("0-1-", seq))
	return p
}

func TestWhenTheCorrectionIsPrinted(t *testing.T) {
	t.Parallel()
	type servers = []topology.Server
	const correction, interrupted = "gtid_binlog_state=''0-2-5,0-1-10''", "may have interrupted"
	const onQuery = "' on query. Default database: 'app'. Query: 'DROP TABLE t'"
	const condition = "First let s3 apply 0-1-10"
	for name, x := range map[string]struct {
		change func(servers)
		want   string
	}{
		"stopped":             {func(servers) {}, correction},
		"the primary is lost": {func(s servers) { s[0].Evidence = topology.Refused }, correction},
		"still applying":      {func(s servers) { s[1].Replication[0].SQL = "Yes" }, "Run STOP SLAVE"},
		"DDL took effect":     {func(s servers) { s[1].Replication[0].ReadSQLError("Error '" + refuses11 + onQuery) }, interrupted},
		"logged, not counted": {func(s servers) { s[1].SlavePos = writtenByS1(9) }, interrupted},
		"no IO thread":        {func(s servers) { s[1].Replication[0].IO = "No" }, "keeps the relay log"},
		"s3 needs its logs":   {func(s servers) { s[2].SlavePos = writtenByS1(9) }, condition},
		"reused GTIDs":        {func(s servers) { s[1].Suspect = true }, "compare the data"},
		"a relay": {func(s servers) {
			s[2].Replication[0].Host, s[2].Replication[0].SourceServerID = "s2", 2
		}, "compare the data"},
	} {
		s := stoppedByFlush(t)
		x.change(s.Servers)
		s.Graph = topology.NewGraph(s.Servers)
		remedy := adviseOnErrant(s, 1, errantFinding{}, logVerdict{checked: topology.LogPosition{File: "bin.1", Offset: 400}}).Remedy
		require.Contains(t, remedy, x.want, name)
		require.Equal(t, x.want == correction, strings.Contains(remedy, "RESET"), name)
		remedy = adviseOnErrant(s, 1, errantFinding{}, logVerdict{}).Remedy
		require.NotContains(t, remedy, "RESET", name)
	}
}

func TestRemedyFollowsFromWhatWasRead(t *testing.T) {
	t.Parallel()
	s := stoppedByFlush(t)
	s.Graph = topology.NewGraph(s.Servers)
	found := errantFinding{ErrantChange: evidence.ErrantChange{Text: "They …", File: "bin.1", Offset: 400}}
	remedy := func() string { return adviseOnErrant(s, 1, found, logVerdict{changed: true}).Remedy }
	require.Contains(t, remedy(), "If they changed no data, follow")
	found.harmless = true
	require.Contains(t, remedy(), "may have interrupted", "the log lacks a transaction of the primary")
	found.harmless, found.GTID = false, "0-2-11"
	require.Equal(t, "read them on s2 (mariadb-binlog -v --start-position=400 bin.1)", remedy())
}
