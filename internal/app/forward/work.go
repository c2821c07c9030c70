package forward

import (
	"encoding/binary"
	"time"
)

const (
	// idleReplies is how many replies in a row must leave a busy connection outside a transaction if it uses none.
	idleReplies = 4
	// slowStatement is the duration of a statement after which the other clients do not wait for more of them.
	slowStatement = 400 * time.Millisecond
	// maxBareOK is more than an OK packet with the state of the transaction, and less than any result set.
	maxBareOK = 40
	// maxShort is more than a COMMIT or ROLLBACK.
	maxShort = 20
)

// What TLS adds to a message: a header, a tag, and a content type or a nonce.
const (
	recordHeader    = 5
	recordHandshake = 22
	clientHello     = 1
	recordData      = 23
	overheadTLS13   = recordHeader + 16 + 1
	overheadTLS12   = recordHeader + 16 + 8
	// Java pads each record of TLS 1.3. That shows in its first, which holds one of two handshake messages.
	overheadPadded                   = overheadTLS13 + 16
	emptyCertificate, finishedSHA384 = 8, 52
)

// overheadOf applies to what a client sends after the server's hello. It reports false if a later chunk has to tell.
func overheadOf(flight []byte) (overhead int, ok bool) {
	for len(flight) > recordHeader {
		size := recordHeader + int(binary.BigEndian.Uint16(flight[3:]))
		switch kind, message := flight[0], size-overheadPadded; {
		case kind == recordHandshake && flight[recordHeader] != clientHello: // TLS 1.3 sends only a second hello in the clear
			return overheadTLS12, true
		case kind != recordData:
			flight = flight[min(size, len(flight)):]
		case message == emptyCertificate, message == finishedSHA384:
			return overheadPadded, true
		default:
			return overheadTLS13, true
		}
	}
	return overheadTLS13, false
}

// command is what a request probably is. It is told by its size, which TLS does not hide. A wrong guess can only make a
// drain close a connection later or at a worse moment; whether it may be closed at all is for the server to say.
type command uint8

const (
	otherCommand command = iota
	ping
	begin
	commit
	cleanUp // ROLLBACK or SET autocommit
	unlockTables
	closeStatement // gets no reply
)

func (c command) endsTransaction() bool { return c == commit || c == cleanUp }

// firstCommand guesses what a chunk from the client starts with, and returns what follows it.
func firstCommand(chunk []byte, overhead int) (c command, rest []byte) {
	if len(chunk) < recordHeader {
		return otherCommand, nil
	}
	size := headerSize + int(binary.LittleEndian.Uint32(chunk)&0xffffff)
	if overhead > 0 {
		size = recordHeader + int(binary.BigEndian.Uint16(chunk[3:]))
	}
	const query, attributes = 1, 2 // MySQL's clients add an empty list of query attributes
	switch size - overhead - headerSize {
	case 1:
		c = ping
	case 5:
		c = closeStatement
	case query + len("COMMIT"):
		c = commit
	case query + len("ROLLBACK"), query + len("SET autocommit=1"), query + attributes + len("ROLLBACK"):
		c = cleanUp
	case query + len("UNLOCK TABLES"), query + attributes + len("UNLOCK TABLES"):
		c = unlockTables
	case query + len("BEGIN"), query + len("START TRANSACTION"), query + attributes + len("BEGIN"), query + attributes + len("START TRANSACTION"):
		c = begin
	}
	return c, chunk[min(size, len(chunk)):]
}

// work finds the moments at which a client has finished a unit of work, so that its pool gets the connection back.
type work struct {
	// last is the newest request that gets a reply. closed is true if a statement has been closed since, and
	// afterClose if one was closed just before it.
	last               command
	closed, afterClose bool
	// short is true if it could end a transaction.
	short bool
	// ended is true if the last request other than a ping has ended a transaction.
	ended bool
	// units counts the transactions and prepared statements that have ended.
	units int
	// prepares is true once any statement has been closed.
	prepares bool
	// begun counts down the requests from a BEGIN to the first statement, which the server shows as a transaction.
	begun   int
	bracket bracket
	// took is the time from the last request to the newest part of its reply.
	took time.Duration
	// validUntil is for how long the connection counts as one of a pool that pings on every borrow.
	pingedAt, validUntil time.Duration

	// The rest follows the server's answers about consecutive replies.
	inTransaction, committed bool
	// cleansUp is true for clients that restore autocommit or roll back after each COMMIT, and endsWithCommit for those known not to.
	cleansUp, endsWithCommit bool
	idle                     int
}

// request notes a chunk that starts with a command, and reports whether a reply will follow.
func (w *work) request(now time.Duration, chunk []byte, overhead int) (asks bool) {
	c, rest := firstCommand(chunk, overhead)
	for ; c == closeStatement; c, rest = firstCommand(chunk, overhead) {
		w.units++
		if w.closed, w.prepares, chunk = true, true, rest; len(rest) == 0 {
			return false
		}
	}
	if w.last == commit {
		w.endsWithCommit, w.cleansUp = c != cleanUp, c == cleanUp
	}
	w.bracket.request(now, c)
	w.ended = c.endsTransaction() || c == ping && w.ended
	if c == commit || w.bracket.closed {
		w.units++
	}
	repeated := c == w.last
	w.short = len(chunk)-overhead <= maxShort
	w.last, w.afterClose, w.closed, w.begun = c, w.closed, false, max(w.begun-1, 0)
	switch {
	case c == begin && !repeated && w.bracket.credible():
		if w.begun = 2; w.prepares {
			w.begun++
		}
	case c == ping:
		if w.pingedAt > 0 && now-w.pingedAt < longPause {
			w.validUntil = now + longPause
		}
		w.pingedAt = now
	}
	return true
}

// reply notes the size of a reply's first chunk, without what TLS adds.
func (w *work) reply(size int) {
	if w.last == begin && size > maxBareOK { // it was a query of the same length
		w.begun = 0
		w.bracket.retract()
	}
}

// begins reports whether the client seems to have begun a transaction that has not used a table yet.
func (w *work) begins() bool { return w.begun > 1 }

// continues reports whether the last request is one that a client follows with another.
func (w *work) continues() bool { return w.last == ping || w.begins() }

// validated reports whether the pool pings the connection before each use, and silently replaces it if that fails.
func (w *work) validated(now time.Duration) bool { return now < w.validUntil }

// ends takes in what the server said after a reply, and reports whether that is likely the last that the client waits for.
func (w *work) ends(a Activity) bool {
	switch {
	case a == Busy, a == Unknown:
		w.lostTrack()
	case a != Idle:
		w.endsWithCommit = w.endsWithCommit || w.begun > 0 || w.committed
		w.inTransaction, w.committed, w.idle = true, false, 0
	case w.inTransaction, w.bracket.closed, w.last == commit:
		w.inTransaction, w.committed, w.begun = false, true, 0
		return w.endsWithCommit || w.bracket.closed && !w.cleansUp
	case w.continues():
		w.lostTrack()
	case w.committed:
		w.committed = false
		return true
	default:
		w.idle++
		if w.afterClose { // that request has probably prepared the next statement
			return false
		}
		return w.idle >= idleReplies || w.took >= slowStatement
	}
	return false
}

// lostTrack notes a reply about which the server has said nothing.
func (w *work) lostTrack() { w.inTransaction, w.committed, w.idle = false, false, 0 }
