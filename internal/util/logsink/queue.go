// Package logsink keeps a log that blocks or panics from stopping the code that logs: a monitor that waited for its
// log would lose its locks.
package logsink

import (
	"sync"
	"time"

	"github.com/rs/zerolog"
)

const (
	// patience is how long the callers wait for the output in each patienceWindow, all lines together.
	patience       = 100 * time.Millisecond
	patienceWindow = time.Second
	// maxLines is how many lines wait before further lines are lost.
	maxLines = 4096
	// Flush gives up after stallLimit on one line, and after flushLimit in all.
	stallLimit = time.Second
	flushLimit = 5 * time.Second
)

// queue writes lines in order, on a goroutine that exists only while there are lines. Callers wait for their lines
// while the output keeps up, so that a crash of the program loses none.
type queue struct {
	// reportLost writes directly to the output.
	reportLost func(lines int)

	mu sync.Mutex
	// lines begins with the line that is being written.
	lines []line
	lost  int
	// late is set from the end of the callers' patience until the output has caught up.
	late bool
	// waited is how long callers have waited since the start of the window.
	waited time.Duration
	window time.Time
}

type line struct {
	write func()
	done  chan struct{}
	// notice marks the report of lost lines, which is not reported in turn.
	notice bool
}

func (q *queue) add(write func()) {
	began := time.Now()
	done, limit := q.push(write, began)
	if limit <= 0 {
		return
	}
	inTime := await(done, limit)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waited += time.Since(began)
	q.late = q.late || !inTime && len(q.lines) > 0
}

// push returns how long the caller may wait for the line.
func (q *queue) push(write func(), now time.Time) (done <-chan struct{}, limit time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) >= maxLines {
		q.lost++
		return nil, 0
	}
	l := line{write: write, done: make(chan struct{})}
	if q.lines = append(q.lines, l); len(q.lines) == 1 {
		go q.drain(l)
	}
	if q.late {
		return nil, 0
	}
	if now.Sub(q.window) >= patienceWindow {
		q.window, q.waited = now, 0
	}
	return l.done, patience - q.waited
}

// drain writes the first line and all that follow it.
func (q *queue) drain(l line) {
	more := true
	defer func() {
		if !more {
			return
		}
		_ = recover() // the output has panicked or called runtime.Goexit
		if next, ok := q.advance(false); ok {
			go q.drain(next)
		}
	}()
	for more {
		l.write()
		l, more = q.advance(true)
	}
}

// advance removes the first line and returns the next.
func (q *queue) advance(written bool) (next line, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	first := q.lines[0]
	defer close(first.done)
	q.lines[0], q.lines = line{}, q.lines[1:]
	if !written && !first.notice {
		q.lost++
	}
	if lost := q.lost; lost > 0 && written && len(q.lines) == 0 {
		q.lost, q.lines = 0, []line{{write: func() { q.reportLost(lost) }, done: make(chan struct{}), notice: true}}
	}
	if len(q.lines) == 0 {
		q.late = false
		return line{}, false
	}
	return q.lines[0], true
}

// Flush waits until all lines are written, unless the output is blocked.
func (q *queue) Flush() {
	for end := time.Now().Add(flushLimit); time.Now().Before(end); {
		if done := q.current(); done == nil || !await(done, min(stallLimit, time.Until(end))) {
			return
		}
	}
}

// current returns the channel of the line that is being written, or nil.
func (q *queue) current() <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) == 0 {
		return nil
	}
	return q.lines[0].done
}

func await(done <-chan struct{}, limit time.Duration) bool {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-done:
		return true
	case <-timer.C:
		return false
	}
}

func logLost(log zerolog.Logger, lines int) {
	log.Error().Str("event", "log_lost").Int("lines", lines).Msg("log lines were dropped because the log output was blocked or failed")
}
