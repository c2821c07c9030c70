package evidence

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// The model compares Behind with the true histories of small MariaDB clusters. The primary s1 has failed. The replica s3
// has a part of the primary's history. So has the candidate s2, which may then have followed a replaced primary onto a fork.
// The server s4 is down.

// writers is a history: the server_id of each transaction, in the order of the sequence numbers.
type writers []uint32

// modelData is the data of a server. The transactions before logStart came with a copy, and are not in its binary log.
type modelData struct {
	history  writers
	logStart int
}

// sight is how much a monitor knows of the failed primary.
type sight string

const (
	primarySeen       sight = "the primary was seen"
	primaryUnseen     sight = "only the replicas have seen the primary"
	replicasRestarted sight = "the primary is unseen, and the replicas have restarted"
)

type forkCase struct {
	primary, candidate, replica modelData
	sight                       sight
}

func TestBehindAgreesWithTheTrueHistories(t *testing.T) {
	t.Parallel()
	forks := 0
	for _, history := range primaryHistories() {
		for _, c := range forkCases(history) {
			lacks, behind := !c.candidate.history.includes(c.replica.history), c.behind(t)
			if lacks && !behind {
				require.FailNow(t, "s2 lacks a transaction of s3, and is not behind", "%+v", c)
			}
			if !lacks && behind && c.candidate.logStart == 0 { // the log of a copy may be too short to rule out a fork
				require.FailNow(t, "s2 has all transactions of s3, and is behind", "%+v", c)
			}
			if lacks && len(c.candidate.history) >= len(c.replica.history) {
				forks++
			}
		}
	}
	require.Positive(t, forks, "no case in which the sequence numbers mislead")
}

// TestForkOfAServerThatLeadsAgainIsMissed shows the limit that fork.go states: both histories have a transaction 0-4-3.
func TestForkOfAServerThatLeadsAgainIsMissed(t *testing.T) {
	t.Parallel()
	c := forkCase{
		primary:   modelData{history: writers{4, 1, 4, 1}},
		candidate: modelData{history: writers{4, 4, 4}},
		replica:   modelData{history: writers{4, 1}},
		sight:     primarySeen,
	}
	require.False(t, c.behind(t), "the limit is gone: remove it from fork.go and from candidateHistories")

	c.primary.history = writers{4, 1, 1, 1}
	require.True(t, c.behind(t), "without the second term of s4")
}

// primaryHistories lists three transactions of any writers, followed by one or two of s1.
func primaryHistories() (all []writers) {
	ids := []uint32{1, 2, 3, 4}
	for _, a := range ids {
		for _, b := range ids {
			for _, c := range ids {
				all = append(all, writers{a, b, c, 1}, writers{a, b, c, 1, 1})
			}
		}
	}
	return all
}

// beginnings lists the histories of the replicas that have followed h up to some transaction.
func (h writers) beginnings() (all []writers) {
	for n := range h {
		all = append(all, h[:n+1])
	}
	return all
}

// candidateHistories lists the beginnings of the primary's history, and the forks on which s3 or s4 went on writing after its
// last term. The longest fork passes the primary's position.
func candidateHistories(primary writers) []writers {
	all := primary.beginnings()
	for _, shared := range primary.beginnings() {
		replaced := shared[len(shared)-1]
		if leadsLater := slices.Contains(primary[len(shared):], replaced); leadsLater || replaced != 3 && replaced != 4 {
			continue
		}
		for length := len(shared) + 1; length <= len(primary)+1; length++ {
			all = append(all, slices.Concat(shared, slices.Repeat(writers{replaced}, length-len(shared))))
		}
	}
	return all
}

// withEveryLog lists each history with its whole binary log, and with each shorter log that shows one writer fewer.
func withEveryLog(histories ...writers) (all []modelData) {
	for _, h := range histories {
		all = append(all, modelData{h, 0})
		for n, writer := range h {
			if !slices.Contains(h[n+1:], writer) {
				all = append(all, modelData{h, n + 1})
			}
		}
	}
	return all
}

func forkCases(history writers) (all []forkCase) {
	for _, candidate := range withEveryLog(candidateHistories(history)...) {
		for _, replica := range withEveryLog(history.beginnings()...) {
			for _, primary := range withEveryLog(history) {
				if primary.logStart < len(history) { // a primary logs its own writes
					all = append(all, forkCase{primary, candidate, replica, primarySeen})
				}
			}
			for _, unseen := range []sight{primaryUnseen, replicasRestarted} {
				all = append(all, forkCase{modelData{history, 0}, candidate, replica, unseen})
			}
		}
	}
	return all
}

func (h writers) includes(other writers) bool {
	return len(other) <= len(h) && slices.Equal(h[:len(other)], other)
}

// binlogState returns the last logged transaction of each writer.
func (d modelData) binlogState(t *testing.T) gtid.State {
	var last []gtid.GTID
	for n := d.logStart; n < len(d.history); n++ {
		if !slices.Contains(d.history[n+1:], d.history[n]) {
			last = append(last, gtid.GTID{Server: d.history[n], Seq: uint64(n + 1)})
		}
	}
	state, err := gtid.NewState(last...)
	require.NoError(t, err)
	return state
}

// behind asks whether s2 is behind s3.
func (c forkCase) behind(t *testing.T) bool {
	servers := make([]topology.Server, 4)
	for i := range servers {
		servers[i].Name, servers[i].Address = fmt.Sprintf("s%d", i+1), fmt.Sprintf("db%d:3306", i+1)
		if isReplica := i == 1 || i == 2; isReplica || c.sight == primarySeen {
			servers[i].ServerID, servers[i].EverSeen = uint64(i+1), true
		}
	}
	servers[0].Evidence = topology.Refused
	if c.sight == primarySeen {
		c.primary.show(t, &servers[0])
	}
	c.showReplica(t, c.candidate, &servers[1])
	c.showReplica(t, c.replica, &servers[2])
	var f Facts
	f.Servers, f.Graph = servers, topology.NewGraph(servers)
	return f.Behind(1, 2)
}

// show sets the positions that a probe of a server with this data returns.
func (d modelData) show(t *testing.T, s *topology.Server) {
	s.BinlogState = d.binlogState(t)
	s.BinlogPos, s.CurrentPos = s.BinlogState.Position(), modelData{d.history, 0}.binlogState(t).Position()
}

// showReplica is show for a replica of s1 that has applied all that it has received.
func (c forkCase) showReplica(t *testing.T, d modelData, s *topology.Server) {
	d.show(t, s)
	link := topology.Replication{Host: "db1", Port: 3306, UsesGTID: true, ReadFile: "bin.000001", Received: s.CurrentPos,
		SourceServerID: 1, IO: "Connecting", SQL: "Yes"}
	switch {
	case c.sight == replicasRestarted:
		link.SourceServerID, link.IOErrno = 0, sqlcode.ConnHostError
	case !c.primary.history.includes(d.history):
		link.IO, link.IOErrno = "No", sqlcode.MasterFatalErrorReadingBinlog
	}
	s.Evidence, s.SlavePos, s.Replication = topology.Answered, s.CurrentPos, []topology.Replication{link}
}
