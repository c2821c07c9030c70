package failover

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// RateLimit implements monitor.Brake. It is safe for concurrent use, and nil limits nothing.
type RateLimit struct {
	mu     sync.Mutex
	limit  int
	within time.Duration
	at     map[string]time.Duration
}

// Set changes the limit, zero for none, and the time.
func (l *RateLimit) Set(limit int, within time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limit, l.within = limit, within
}

// take counts an automatic failover of a cluster, or says why it must not begin. A
// cluster that has failed over counts once.
func (l *RateLimit) take(cluster string, now time.Duration) (refused string) {
	if l == nil {
		return ""
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if refused = l.refusal(cluster, now); refused != "" {
		return refused
	}
	if l.at == nil {
		l.at = map[string]time.Duration{}
	}
	l.at[cluster] = now
	return ""
}

// check is take without counting.
func (l *RateLimit) check(cluster string, now time.Duration) (refused string) {
	if l == nil {
		return ""
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.refusal(cluster, now)
}

func (l *RateLimit) refusal(cluster string, now time.Duration) string {
	maps.DeleteFunc(l.at, func(_ string, at time.Duration) bool { return now-at >= l.within })
	if _, again := l.at[cluster]; l.limit > 0 && !again && len(l.at) >= l.limit {
		others := slices.Sorted(maps.Keys(l.at))
		oldest := slices.Min(slices.Collect(maps.Values(l.at)))
		return fmt.Sprintf("%s failed over within the last %v, and max_failovers is %d: this cluster waits for another %v",
			strings.Join(others, ", "), l.within, l.limit, (oldest + l.within - now).Round(time.Second))
	}
	return ""
}

// release forgets the failover of a cluster: an operator has seen it.
func (l *RateLimit) release(cluster string) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.at, cluster)
}
