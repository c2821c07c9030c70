// Package ownstop is the format of the row "stopped", which tells the replication that Lockstep has stopped from an operator's.
package ownstop

import "strings"

// Stop is what the row says that Lockstep may have stopped on a server.
type Stop uint8

const (
	// None means that any stop is an operator's, an error's or a restart's.
	None Stop = iota
	// Receiver is a stop of the IO thread, beside an SQL thread that an operator had stopped.
	Receiver
	// Full is a stop of either thread.
	Full
)

// receiverPrefix makes a key that is no server's name. Earlier releases drop it, and do not start both threads for it.
const receiverPrefix = "receiver "

// Key is the key in the row for a server whose replication is about to be stopped.
func Key(server string, receiveOnly bool) string {
	if receiveOnly {
		return receiverPrefix + server
	}
	return server
}

// Server is the inverse of Key.
func Server(key string) string { return strings.TrimPrefix(key, receiverPrefix) }

// Of looks a server up in the row.
func Of(row map[string][]string, server string) Stop {
	if _, found := row[server]; found {
		return Full
	}
	if _, found := row[Key(server, true)]; found {
		return Receiver
	}
	return None
}
