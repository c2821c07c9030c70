package attach

import (
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// RewindStatement makes a replica start from the last transaction that it has logged. MariaDB does not log a transaction
// that it filters out, and refuses a replica that stands at one (error 1236).
const RewindStatement = "SET GLOBAL gtid_slave_pos=@@global.gtid_binlog_pos"

// NeedsRewind reports whether a new source may refuse the position of s. link and theirs are the channels of the two
// servers to the former primary, or nil.
func NeedsRewind(s, source *topology.Server, link, theirs *topology.Replication) bool {
	return s.Flavor == topology.MariaDB && link != nil && theirs != nil && source.Omits(theirs) && s.Omits(link)
}

// MayRewind reports whether s applies nothing twice after a rewind. proven, if not nil, adds the domains for which
// earlier probes have shown that.
func MayRewind(s, source, primary *topology.Server, proven func(domain uint32) bool) bool {
	if len(s.Replication) > 1 || !logsAll(s) || topology.OwnErrant(*s, *primary) != "" {
		return false
	}
	for applied := range s.SlavePos.All() {
		logged, ok := s.BinlogPos.Get(applied.Domain)
		current := logged == applied || FilteredGap(source, logged, applied) || proven != nil && proven(applied.Domain)
		if !ok || !current {
			return false // its data may be newer than its binary log, as after a restore
		}
	}
	return true
}

func logsAll(s *topology.Server) bool {
	return s.LogReplicaWrites == topology.Yes && s.Apply.Known && !s.Apply.BinlogFiltered && !s.Apply.BinlogFilterUnknown
}

// FilteredGap reports whether a server has applied up to one transaction and logged nothing after another.
func FilteredGap(s *topology.Server, logged, applied gtid.GTID) bool {
	ownLogged, _ := s.BinlogPos.Get(logged.Domain)
	ownApplied, _ := s.SlavePos.Get(logged.Domain)
	return s.Up() && ownLogged == logged && ownApplied.Seq >= applied.Seq
}
