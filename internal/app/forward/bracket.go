package forward

import "time"

const (
	// unseenTime and unseenRequests bound a transaction that the server does not show. With TLS its BEGIN is a guess:
	// SET NAMES utf8mb4 has the same size.
	unseenTime     = 2500 * time.Millisecond
	unseenRequests = 32
	// maxBegins is how many requests of that size may follow one another without a COMMIT or ROLLBACK.
	maxBegins = 2
)

// bracket follows a transaction from its BEGIN to its end by the sizes of the requests. The server shows no transaction
// before it has used a table, and MySQL can be late to show one that has only read.
type bracket struct {
	// begins counts the BEGINs since a transaction last ended. The newest came at begunAt, and requests have followed it.
	begins, requests int
	begunAt, lastAt  time.Duration
	// closed is true if the last request has ended such a transaction.
	closed bool
	// slow is true once any transaction has taken longer than lastCall.
	slow bool
}

func (b *bracket) request(now time.Duration, c command) {
	b.closed = false
	b.requests++
	switch {
	case c == begin:
		b.begins, b.requests, b.begunAt = b.begins+1, 0, now
	case c == commit && b.begins == 0: // autocommit is off
		b.slow = b.slow || now-b.lastAt > lastCall
	case c == commit, c == cleanUp && b.open(now) && b.requests > 1: // SET autocommit often follows SET NAMES
		b.slow = b.slow || now-b.begunAt > lastCall
		b.begins, b.closed = 0, true
	case c == cleanUp:
		b.begins = 0
	}
	b.lastAt = now
}

// credible is false for a client that keeps sending some other statement of that size.
func (b *bracket) credible() bool { return b.begins <= maxBegins }

// open reports whether the connection is probably in a transaction.
func (b *bracket) open(now time.Duration) bool {
	return b.begins > 0 && b.credible() && b.requests < unseenRequests && now-b.begunAt < unseenTime
}

// retract notes that the last request was no BEGIN.
func (b *bracket) retract() { b.begins = max(b.begins-1, 0) }

// refute notes that the server has reported no transaction.
func (b *bracket) refute() { b.requests = unseenRequests }
