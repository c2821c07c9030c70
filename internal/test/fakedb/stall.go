package fakedb

import (
	"strconv"
	"strings"
	"sync"
	"time"
)

// stall holds up the statements that contain a text.
type stall struct {
	text     string
	released chan struct{}
	// since is when each session began to wait.
	since map[*session]time.Time
}

// Stall has every statement that contains a text wait until release is called, as for a mutex: neither KILL nor the end of
// its connection ends the wait. The process list shows such statements with the text.
func (s *Server) Stall(text string) (release func()) {
	st := &stall{text: text, released: make(chan struct{}), since: map[*session]time.Time{}}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stall = st
	return sync.OnceFunc(func() { close(st.released) })
}

// Stalled counts the statements that have met the last Stall.
func (s *Server) Stalled() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.stall.since)
}

func (ss *session) awaitStall(statement string) {
	s := ss.srv
	s.mu.Lock()
	st := s.stall
	matches := st != nil && strings.Contains(statement, st.text)
	if matches {
		st.since[ss] = time.Now()
	}
	s.mu.Unlock()
	if matches {
		<-st.released
	}
}

// stalledThreads answers a query for whole rows of the process list. It is nil for other queries, and without a Stall.
func (s *Server) stalledThreads(query string) *table {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stall == nil || query != "SHOW PROCESSLIST" && !strings.HasPrefix(query, "SELECT ID AS Id,") {
		return nil
	}
	var rows [][]string
	for ss, since := range s.stall.since {
		select {
		case <-s.stall.released:
		default:
			seconds := strconv.Itoa(int(time.Since(since).Seconds()))
			rows = append(rows, []string{strconv.Itoa(int(ss.id)), ss.user, "Query", seconds, "stalled", s.stall.text})
		}
	}
	t, _ := resultOf([]string{"Id", "User", "Command", "Time", "State", "Info"}, rows, nil)
	return t
}
