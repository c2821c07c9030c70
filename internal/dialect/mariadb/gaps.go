package mariadb

import (
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// BinlogHead is what the first events of a binary log file say about gaps.
type BinlogHead struct {
	// started is set if the server opened the file when it started, rather than by rotation.
	started bool
	// before and first are, by domain, the highest sequence number before the file and the first one in it.
	before, first map[uint32]uint64
}

// ParseBinlogHead reads the first rows of the answer to BinlogEvents.
func ParseBinlogHead(file string, events *sqlrows.Table) BinlogHead {
	h := BinlogHead{before: map[uint32]uint64{}, first: map[uint32]uint64{}}
	checkpoint := ""
	for i := range events.Rows {
		switch row := events.Row(i); row.String("Event_type") {
		case "Gtid_list":
			state, _ := gtid.ParseState(strings.Trim(row.String("Info"), "[]"))
			for id := range state.All() {
				h.before[id.Domain] = max(h.before[id.Domain], id.Seq)
			}
		case "Binlog_checkpoint":
			if checkpoint == "" {
				checkpoint = row.String("Info")
			}
		}
	}
	h.started = checkpoint == file // after a rotation, crash recovery still needs the previous file
	for _, t := range slices.Backward(Transactions(events, func(gtid.GTID) bool { return true })) {
		h.first[t.GTID.Domain] = t.GTID.Seq
	}
	return h
}

// CompleteAfter is the position after which the binary logs of a server lack nothing that it has applied. oldest is
// where they begin, and heads are their files in order. A replica that starts before a gap skips it without an error.
//
// A gap ends at a restart, which log_slave_updates and a restore both need. Other jumps of the sequence numbers are
// those of filters. The end of a gap has the server ID zero, because its writer is unknown.
func CompleteAfter(s topology.Server, oldest gtid.Position, heads []BinlogHead) gtid.Position {
	ends := map[uint32]gtid.GTID{}
	for id := range oldest.All() {
		ends[id.Domain] = id
	}
	gapUpTo := func(domain uint32, seq uint64) {
		if seq > ends[domain].Seq {
			ends[domain] = gtid.GTID{Domain: domain, Seq: seq}
		}
	}
	idle := true // it has logged nothing since it started
	for _, h := range heads {
		idle = idle || h.started
		for domain, first := range h.first {
			if idle && first > h.before[domain]+1 {
				gapUpTo(domain, first-1)
			}
		}
		idle = idle && len(h.first) == 0
	}
	for applied := range s.SlavePos.All() {
		_, logged := s.BinlogState.Last(applied.Domain)
		inUse := logged || uint64(applied.Domain) == s.DomainID // gtid_slave_pos keeps the domains of former sources
		if inUse && (idle || s.LogReplicaWrites == topology.No) && !s.BinlogState.Contains(applied) {
			gapUpTo(applied.Domain, applied.Seq)
		}
	}
	pos, _ := gtid.NewPosition(slices.Collect(maps.Values(ends))...) // each domain comes once
	return pos
}
