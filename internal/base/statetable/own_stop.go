package statetable

import "strings"

// The row "stopped" tells the replication that Lockstep has stopped from an operator's.

// OwnStop is what the row says that Lockstep may have stopped on a server.
type OwnStop uint8

const (
	// NoOwnStop means that any stop is an operator's, an error's or a restart's.
	NoOwnStop OwnStop = iota
	// OwnIOStop is a stop of the IO thread alone. A stop of the SQL thread is an operator's.
	OwnIOStop
	// OwnFullStop is a stop of either thread.
	OwnFullStop
)

// receiverPrefix makes a key that is no server's name. Earlier releases drop it, and do not start both threads for it.
const receiverPrefix = "receiver "

// StopKey is the key in the row for a server whose replication is about to be stopped.
func StopKey(server string, receiveOnly bool) string {
	if receiveOnly {
		return receiverPrefix + server
	}
	return server
}

// StoppedServer is the inverse of StopKey.
func StoppedServer(key string) string { return strings.TrimPrefix(key, receiverPrefix) }

// OwnStopOf looks a server up in the row.
func OwnStopOf(row map[string][]string, server string) OwnStop {
	if _, found := row[server]; found {
		return OwnFullStop
	}
	if _, found := row[StopKey(server, true)]; found {
		return OwnIOStop
	}
	return NoOwnStop
}
