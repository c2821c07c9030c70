package checks

import (
	"context"
	"iter"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/topology"
)

// queries runs one background query per server on a schedule. Only the loop calls its methods.
type queries[T any] struct {
	next    map[string]time.Duration // when a server is asked again, by its name
	pending map[string]bool
	health  map[string]health
	// outdated are the pending queries whose answers will be discarded.
	outdated map[string]bool
	// fresh are the servers for which a query has succeeded since the last event that made it due ahead of its time.
	fresh map[string]bool
	mu    sync.Mutex
	done  []answer[T]
}

// answer is the result of a query.
type answer[T any] struct {
	server string
	value  T
	err    error
}

func newQueries[T any]() *queries[T] {
	return &queries[T]{
		next: map[string]time.Duration{}, pending: map[string]bool{}, health: map[string]health{}, outdated: map[string]bool{},
		fresh: map[string]bool{},
	}
}

// isDue reports whether a server should be asked.
func (q *queries[T]) isDue(s *topology.Server, now time.Duration) bool {
	return s.Up() && s.SameAs == "" && !q.pending[s.Name] && now >= q.next[s.Name]
}

// waiting reports whether a server has yet to answer.
func (q *queries[T]) waiting() bool { return q != nil && len(q.pending) > 0 }

// owes reports whether a server has been asked, or waits for a retry, and has no fresh answer. A server to which the check
// does not apply is never asked, and so owes nothing.
func (q *queries[T]) owes(server string) bool {
	return q != nil && !q.fresh[server] && (q.pending[server] || q.health[server].failures > 0)
}

// passed reports whether the last query of a server has succeeded.
func (q *queries[T]) passed(server string) bool {
	return q.health[server].answered && q.health[server].failures == 0
}

// problem is why a server has no answer to rely on; nil if it has one, or if its first query has not ended.
func (q *queries[T]) problem(server string) error { return q.health[server].problem() }

// start runs a query. The server is due again at the instant again.
func (q *queries[T]) start(ctx context.Context, server string, again time.Duration, query func() (T, error)) {
	q.pending[server], q.next[server] = true, again
	task.Go(ctx, func() {
		value, err := query()
		q.mu.Lock()
		defer q.mu.Unlock()
		q.done = append(q.done, answer[T]{server, value, err})
	})
}

// expire has a server asked again at once.
func (q *queries[T]) expire(server string) {
	delete(q.next, server)
	delete(q.fresh, server)
}

// outdate has a server asked again, and discards the answer that is in flight. The next query waits for that one to end.
func (q *queries[T]) outdate(server string) {
	if q != nil {
		q.expire(server)
		q.outdated[server] = q.pending[server]
	}
}

// renew has a server asked again although its answers may still be true. It keeps the pause after a query that may be hanging.
func (q *queries[T]) renew(server string) {
	if q != nil && q.health[server].failures == 0 {
		q.expire(server)
	}
}

// answers returns the results that have arrived since the last call, except the outdated ones.
func (q *queries[T]) answers() []answer[T] {
	q.mu.Lock()
	defer q.mu.Unlock()
	done := q.done[:0]
	for _, a := range q.done {
		if !q.outdated[a.server] {
			q.health[a.server] = q.health[a.server].after(a.err)
			q.fresh[a.server] = q.fresh[a.server] || a.err == nil
			done = append(done, a)
		}
		delete(q.pending, a.server)
		delete(q.outdated, a.server)
	}
	q.done = nil
	return done
}

// due yields copies of the servers that should be asked, which a background query may keep.
func (q *queries[T]) due(servers []topology.Server, now time.Duration) iter.Seq[topology.Server] {
	return func(yield func(topology.Server) bool) {
		for i := range servers {
			if q.isDue(&servers[i], now) && !yield(servers[i]) {
				return
			}
		}
	}
}
