package attach

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/topology"
)

// ReceiveOnly reports whether an operator or a backup has stopped the SQL thread of a channel, which may be nil. That thread
// stays stopped. The IO thread changes no data, and is started because the source may need its acknowledgements.
func ReceiveOnly(link *topology.Replication, own statetable.OwnStop) bool {
	if link == nil || link.SQL != "No" || link.SQLErrno != 0 || own == statetable.OwnFullStop {
		return false
	}
	// A change of source resets the server id too, so only the row tells an interrupted one from a restart.
	ranSinceStart := link.SourceServerID != 0 || link.IO != "No" || link.IOErrno != 0
	return ranSinceStart || own == statetable.OwnIOStop
}

// Receives reports whether a server answers, and one of its channels is connected to its source.
func Receives(s *topology.Server) bool {
	return s.Up() && slices.ContainsFunc(s.Replication, func(link topology.Replication) bool { return link.IO == "Yes" })
}

// StartDiscards reports whether starting a thread of a channel would discard transactions that it has only received.
func StartDiscards(s *topology.Server, link *topology.Replication) bool {
	return s.Flavor != topology.MySQL && link.UsesGTID && link.IO == "No" && link.SQL == "No" && s.Unapplied(link) > 0
}
