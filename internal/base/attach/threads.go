package attach

import (
	"strings"

	"github.com/lockstep-ha/lockstep/topology"
)

// Stop is what the row "stops" says that Lockstep may have stopped on a server.
type Stop uint8

const (
	// NoStop means that any stop is an operator's, an error's or a restart's.
	NoStop Stop = iota
	// ReceiverStop is a stop of the IO thread, beside an SQL thread that an operator had stopped.
	ReceiverStop
	// FullStop is a stop of either thread.
	FullStop
)

// receiverPrefix makes a key that is no server's name. Earlier releases drop it, and do not start both threads for it.
const receiverPrefix = "receiver "

// StopKey is the key in the row "stops" for a server whose replication is about to be stopped.
func StopKey(server string, receiveOnly bool) string {
	if receiveOnly {
		return receiverPrefix + server
	}
	return server
}

// ServerOfKey is the inverse of StopKey.
func ServerOfKey(key string) string { return strings.TrimPrefix(key, receiverPrefix) }

// StopOf looks a server up in the row "stops".
func StopOf(row map[string][]string, server string) Stop {
	if _, found := row[server]; found {
		return FullStop
	}
	if _, found := row[StopKey(server, true)]; found {
		return ReceiverStop
	}
	return NoStop
}

// ReceiveOnly reports whether an operator or a backup has stopped the SQL thread of a channel, which may be nil. That thread
// stays stopped. The IO thread changes no data, and is started because the source may need its acknowledgements.
func ReceiveOnly(link *topology.Replication, own Stop) bool {
	if link == nil || link.SQL != "No" || link.SQLErrno != 0 || own == FullStop {
		return false
	}
	// A change of source resets the server id too, so only the row tells an interrupted one from a restart.
	ranSinceStart := link.SourceServerID != 0 || link.IO != "No" || link.IOErrno != 0
	return ranSinceStart || own == ReceiverStop
}

// StartDiscards reports whether starting a thread of a channel would discard transactions that it has only received.
func StartDiscards(s *topology.Server, link *topology.Replication) bool {
	return s.Flavor != topology.MySQL && link.UsesGTID && link.IO == "No" && link.SQL == "No" && s.Unapplied(link) > 0
}
