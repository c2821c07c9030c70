// Package background runs queries beside the monitor's loop, one for each server at a time, and keeps when each is due and how
// it has gone. The packages checks and logins are built on it.
package background

import (
	"context"
	"iter"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/topology"
)

// Queries runs one background query per server on a schedule. Only the loop calls its methods.
type Queries[T any] struct {
	Next    map[string]time.Duration // when a server is asked again, by its name
	Pending map[string]bool
	Health  map[string]Health
	// outdated are the pending queries whose answers will be discarded.
	outdated map[string]bool
	// Fresh are the servers for which a query has succeeded since the last event that made it due ahead of its time.
	Fresh map[string]bool
	mu    sync.Mutex
	done  []Answer[T]
}

// Answer is the result of a query.
type Answer[T any] struct {
	Server string
	Value  T
	Err    error
}

// NewQueries returns queries that are all due.
func NewQueries[T any]() *Queries[T] {
	return &Queries[T]{
		Next: map[string]time.Duration{}, Pending: map[string]bool{}, Health: map[string]Health{}, outdated: map[string]bool{},
		Fresh: map[string]bool{},
	}
}

// IsDue reports whether a server should be asked.
func (q *Queries[T]) IsDue(s *topology.Server, now time.Duration) bool {
	return s.Up() && s.SameAs == "" && !q.Pending[s.Name] && now >= q.Next[s.Name]
}

// Waiting reports whether a server has yet to answer.
func (q *Queries[T]) Waiting() bool { return q != nil && len(q.Pending) > 0 }

// Owes reports whether a server has been asked, or waits for a retry, and has no fresh answer. A server to which the check
// does not apply is never asked, and so owes nothing.
func (q *Queries[T]) Owes(server string) bool {
	return q != nil && !q.Fresh[server] && (q.Pending[server] || q.Health[server].Failures > 0)
}

// Passed reports whether the last query of a server has succeeded.
func (q *Queries[T]) Passed(server string) bool {
	return q.Health[server].Answered && q.Health[server].Failures == 0
}

// Problem is why a server has no answer to rely on; nil if it has one, or if its first query has not ended.
func (q *Queries[T]) Problem(server string) error { return q.Health[server].Problem() }

// Start runs a query. The server is due again at the instant again.
func (q *Queries[T]) Start(ctx context.Context, server string, again time.Duration, query func() (T, error)) {
	q.Pending[server], q.Next[server] = true, again
	task.Go(ctx, func() {
		value, err := query()
		q.mu.Lock()
		defer q.mu.Unlock()
		q.done = append(q.done, Answer[T]{server, value, err})
	})
}

// Expire has a server asked again at once.
func (q *Queries[T]) Expire(server string) {
	delete(q.Next, server)
	delete(q.Fresh, server)
}

// Outdate has a server asked again, and discards the answer that is in flight. The next query waits for that one to end.
func (q *Queries[T]) Outdate(server string) {
	if q != nil {
		q.Expire(server)
		q.outdated[server] = q.Pending[server]
	}
}

// Renew has a server asked again although its answers may still be true. It keeps the pause after a query that may be hanging.
func (q *Queries[T]) Renew(server string) {
	if q != nil && q.Health[server].Failures == 0 {
		q.Expire(server)
	}
}

// Answers returns the results that have arrived since the last call, except the outdated ones.
func (q *Queries[T]) Answers() []Answer[T] {
	q.mu.Lock()
	defer q.mu.Unlock()
	done := q.done[:0]
	for _, a := range q.done {
		if !q.outdated[a.Server] {
			q.Health[a.Server] = q.Health[a.Server].After(a.Err)
			q.Fresh[a.Server] = q.Fresh[a.Server] || a.Err == nil
			done = append(done, a)
		}
		delete(q.Pending, a.Server)
		delete(q.outdated, a.Server)
	}
	q.done = nil
	return done
}

// Due yields copies of the servers that should be asked, which a background query may keep.
func (q *Queries[T]) Due(servers []topology.Server, now time.Duration) iter.Seq[topology.Server] {
	return func(yield func(topology.Server) bool) {
		for i := range servers {
			if q.IsDue(&servers[i], now) && !yield(servers[i]) {
				return
			}
		}
	}
}

// LongestRest bounds how long a fault goes unnoticed that shows only from this monitor's host.
const LongestRest = time.Hour

// AllClear is from when on another monitor has given the all-clear for each server.
type AllClear map[string]time.Duration

// Rests reports whether a costly query with an interval may be left out: it has succeeded under the present all-clear.
// A check that has a finding must not rest, or it would never see that end.
func (q *Queries[T]) Rests(allClear AllClear, now time.Duration, server string, interval time.Duration) bool {
	since, given := allClear[server]
	askedAt := q.Next[server] - interval
	return given && q.Passed(server) && askedAt >= since && now-askedAt < LongestRest
}
