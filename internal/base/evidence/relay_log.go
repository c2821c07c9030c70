package evidence

import (
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// AppliesAll reports whether a channel works through its whole relay log without delay.
func AppliesAll(link topology.Replication) bool {
	return link.SQL == "Yes" && link.Delay == 0 && !link.Until
}

// willLack names a transaction of a position that a server has neither applied nor is about to apply; "" for none.
func willLack(s topology.Server, pos gtid.Position) string {
	for _, link := range s.Replication {
		if AppliesAll(link) {
			pos = pos.Except(func(id gtid.GTID) bool {
				last, ok := link.Received.Get(id.Domain)
				return ok && (last == id || last.Seq > id.Seq)
			}, link.Received.Set())
		}
	}
	return pos.Except(func(id gtid.GTID) bool {
		last, _ := s.CurrentPos.Get(id.Domain)
		return last == id || s.BinlogState.Contains(id)
	}, s.BinlogState.Set()).First()
}

// OnlyInRelayLog names a transaction that s has received on a channel and not applied, and that keeper will lack; "" for none.
func OnlyInRelayLog(s topology.Server, link topology.Replication, keeper topology.Server) string {
	if s.Unapplied(&link) == 0 {
		return ""
	}
	return willLack(keeper, link.Received.Without(s.BinlogState))
}

// RelayLogUnknown reports whether a stopped MariaDB channel does not show what it has received, as after a start with
// skip_slave_start. The files are still there, and after a crash not even the file positions show their backlog.
func RelayLogUnknown(s *topology.Server, link *topology.Replication) bool {
	return s.Flavor != topology.MySQL && link.IO == "No" && link.SQL == "No" && link.SourceServerID == 0 && link.Received.IsEmpty()
}
