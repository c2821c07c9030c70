package checks

import (
	"cmp"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestWhatCountsAsProgress(t *testing.T) {
	t.Parallel()
	// Unless a case has its own unit, written counts in 4 MiB, and read in events of 8 KiB. The samples are 2 s apart.
	steady := [8]uint64{1, 2, 3, 4, 5, 6, 7, 8}
	stops := [8]uint64{1, 2, 3, 4, 5, 6, 7, 7}
	for name, x := range map[string]struct {
		written, read, commits  [8]uint64
		waiting, async, noSpace bool
		needed                  int
		unit                    uint64
		want                    work
	}{
		"log grows":                  {written: steady, want: writingLog},
		"commits beside a hung sync": {written: steady, commits: steady},
		"slowest healthy storage":    {written: steady, unit: 2 << 20, want: writingLog},
		"log crawls":                 {written: steady, unit: 1900 << 10},
		"log crawls in large writes": {written: [8]uint64{1, 1, 1, 1, 1, 1, 1, 2}},
		"slowest link":               {read: steady, unit: 2 << 10, waiting: true, want: sendingLog},
		"transfer begins late":       {read: [8]uint64{1, 1, 1, 1, 1, 1, 1, 3}, waiting: true, want: sendingLog},
		"transfer trickles":          {read: steady, unit: 1900, waiting: true},
		"log stops":                  {written: stops},
		"counter appears":            {written: [8]uint64{7: 100}},
		"disk is full":               {written: steady, noSpace: true},
		"log grows while cut off":    {written: steady, waiting: true},
		"replica receives":           {read: steady, waiting: true, want: sendingLog},
		"only heartbeats":            {read: stops, waiting: true},
		"backlog beside a hung log":  {read: steady},
		"asynchronous replica":       {read: steady, waiting: true, async: true},
		"one of two receives":        {read: steady, waiting: true, needed: 2},
		"one reconnection":           {read: [8]uint64{1, 5, 9, 1, 2, 3, 4, 5}, waiting: true, want: sendingLog},
		"link always breaks":         {read: [8]uint64{1, 5, 1, 5, 1, 5, 1, 5}, waiting: true},
	} {
		s, g := snapshottest.New(election.Primary), progress{}
		p, link := &s.Servers[0], &s.Servers[1].Replication[0]
		p.BinlogPos, _ = gtid.ParsePosition("0-1-1000")
		p.SemiSync, p.NoSpace = topology.SemiSync{PrimaryOn: true, WaitCount: x.needed}, x.noSpace
		s.Servers[1].SemiSync.ReplicaOn = !x.async
		for k := range steady {
			s.Now += s.Timing.Interval
			link.ReadFile, link.ReadPos, link.Heartbeats = "bin.1", x.read[k]*cmp.Or(x.unit, 8<<10), steady[k]
			written := x.written[k] * cmp.Or(x.unit, 4<<20)
			g.measure(commitSample{topology.TriOf(x.waiting), written, strconv.FormatUint(x.commits[k], 10)}, s.Now)
			g.observe(s, 0)
		}
		require.Equal(t, x.want, g.work, name)
	}
}

func TestHungSyncOfMySQLIsReported(t *testing.T) {
	t.Parallel()
	const uuid = "00000000-0000-0000-0000-000000000001"
	s := snapshottest.New(election.Primary)
	p := &s.Servers[0]
	p.UUID, _ = gtid.ParseUUID(uuid)
	p.Committing, _ = gtid.ParseSet(uuid + ":7")
	b := busy{server: p.Name, progress: progress{flowedAt: s.Now}}
	faults := func(waiting topology.Tri) int {
		var r Report
		b.measure(commitSample{waiting: waiting}, s.Now)
		b.report(s, &r)
		return len(r.Faults)
	}
	require.Zero(t, faults(topology.No), "an ordinary commit")
	s.Now += 3 * acksInterval
	require.Equal(t, 1, faults(topology.No))
	require.Zero(t, faults(topology.Yes), "it waits for a replica")

	p.SemiSync = topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1000 * time.Hour, WaitNoReplica: true}
	for i := 1; i < len(s.Servers); i++ {
		s.Servers[i].Replication[0].IO = "No"
	}
	b.logged = p.BinlogPos
	b.observe(s, 0)
	require.Equal(t, 1, faults(topology.No), "a failover has stopped the replicas")
}
