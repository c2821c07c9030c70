package monitor

import (
	"context"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/task"
	"github.com/lockstep-ha/lockstep/topology"
)

// inquiries are questions to servers that are asked now and then, each by a goroutine of
// its own: no tick waits for them. Only the goroutine of Run calls the methods.
type inquiries[T any] struct {
	next    map[string]time.Duration // when a server is asked again, by its name
	pending map[string]bool
	mu      sync.Mutex
	done    []answer[T]
}

// answer is what a server said.
type answer[T any] struct {
	server string
	value  T
	err    error
}

func newInquiries[T any]() *inquiries[T] {
	return &inquiries[T]{next: map[string]time.Duration{}, pending: map[string]bool{}}
}

// due reports whether a server should be asked.
func (q *inquiries[T]) due(s topology.Server, now time.Duration) bool {
	return s.Up() && s.SameAs == "" && !q.pending[s.Name] && now >= q.next[s.Name]
}

// open reports whether a server has yet to answer.
func (q *inquiries[T]) open() bool { return q != nil && len(q.pending) > 0 }

// ask asks a server, which is due again after a pause.
func (q *inquiries[T]) ask(ctx context.Context, server string, again time.Duration, question func() (T, error)) {
	q.pending[server], q.next[server] = true, again
	task.Go(ctx, func() {
		value, err := question()
		q.mu.Lock()
		defer q.mu.Unlock()
		q.done = append(q.done, answer[T]{server, value, err})
	})
}

// answers returns what has come in since it was called last.
func (q *inquiries[T]) answers() []answer[T] {
	q.mu.Lock()
	defer q.mu.Unlock()
	done := q.done
	q.done = nil
	for _, a := range done {
		delete(q.pending, a.server)
	}
	return done
}
