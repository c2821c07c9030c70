package forward

import (
	"context"
	"time"
)

// Activity is what a connection is doing, as the server sees it.
type Activity uint8

// The activities. Of several, the later one applies.
const (
	// Unknown stands for a connection that the server does not list.
	Unknown Activity = iota
	Idle
	// WasReading is an idle connection that had a read-only transaction a moment ago. The server has no newer information.
	WasReading
	Busy
	// Holding is outside a transaction, but has a lock or a temporary table, which a close would lose.
	Holding
	// Queued waits in GET_LOCK outside a transaction.
	Queued
	InTransaction
)

// SessionState is what the server says about one connection.
type SessionState struct {
	Activity Activity
	// Running is true during a statement.
	Running bool
	// Age is that of the transaction, or zero if it is unknown.
	Age time.Duration
}

// ActivityReader queries one server on a connection that it keeps open.
type ActivityReader interface {
	// Read returns the states of the connections with these IDs.
	Read(ctx context.Context, ids []uint32) (map[uint32]SessionState, error)
	Close() error
}

// activities is one drain's connection to its server.
type activities struct {
	f       *Forwarder
	link    *link
	reader  ActivityReader
	retryAt time.Duration
	// failures counts the questions in a row that the server has not answered.
	failures int
}

// read returns the states of the link's connections, or nil if the server does not tell.
func (a *activities) read() (found map[uint32]SessionState) {
	if a.f.now() < a.retryAt {
		return nil
	}
	settings := a.f.settings.Load()
	ctx, cancel := context.WithTimeout(a.link.ctx, settings.Timeout)
	defer cancel()
	var err error
	if a.reader == nil {
		a.reader, err = settings.ReadActivities(a.link.address)
	}
	if err == nil {
		found, err = a.reader.Read(ctx, a.link.drainer.connectionIDs())
	}
	if err == nil {
		a.failures = 0
		return found
	}
	a.failures++
	if a.retryAt == 0 && a.link.ctx.Err() == nil {
		a.f.log.Warn().Str("event", "port_drain_failed").Str("address", a.link.address).Err(err).
			Msg("cannot ask the server which connections are idle; they stay open meanwhile")
	}
	a.retryAt = a.f.now() + askAgain
	a.disconnect()
	return nil
}

func (a *activities) disconnect() {
	if a.reader != nil {
		_ = a.reader.Close()
		a.reader = nil
	}
}
