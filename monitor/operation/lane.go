package operation

import (
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// lane is the steps that follow on one server.
type lane struct {
	journal  *journal
	steps    []Step
	next     int
	sent     time.Duration
	began    time.Duration
	unsure   bool
	known    bool // the server has refused it, and does not go on with it
	attempts int
	retryAt  time.Duration
	problem  string
}

func newLanes(j *journal, lists [][]Step) (lanes []*lane) {
	for _, steps := range lists {
		lanes = append(lanes, &lane{journal: j, steps: steps})
	}
	return lanes
}

// due advances a lane past what only has to be seen, and reports whether its
// next step is to be sent.
func (l *lane) due(c Cluster, s Servers) bool {
	for l.next < len(l.steps) {
		st := l.steps[l.next]
		now := s.Now()
		if l.began == 0 {
			l.began = now
			l.journal.begin(s, st)
		}
		late := now-l.began > st.limit()
		server, _ := c.server(st.Server)
		switch {
		case st.wait != nil:
			ok, why := st.wait(c, l.sent)
			if ok {
				l.finish(s, Done, "")
				continue
			}
			l.problem = why
		case l.unsure && l.conclusive(st, server, now):
			if st.seen(server) {
				l.finish(s, Done, "")
				continue
			}
			l.unsure = false
			l.attempts++
			if l.attempts >= maxAttempts {
				l.fail(s)
				return false
			}
			l.retryAt = now + retryPause
		case !l.unsure && now >= l.retryAt:
			return true
		}
		if late && now >= l.retryAt {
			l.fail(s)
		}
		return false
	}
	return false
}

func (l *lane) finish(s Servers, outcome, detail string) {
	l.journal.finish(s, l.steps[l.next], outcome, detail)
	l.next++
	l.began, l.unsure, l.attempts = 0, false, 0
}

func (l *lane) fail(s Servers) {
	st := l.steps[l.next]
	l.journal.warn(fmt.Sprintf("%s on %s: %s", st.Name, st.Server, l.problem))
	l.finish(s, Failed, l.problem)
	if !st.soft {
		l.next = len(l.steps)
	}
}

// conclusive reports whether an observation shows if a step without a good answer has had its effect.
func (l *lane) conclusive(st Step, server topology.Server, now time.Duration) bool {
	if !server.Up() || server.SentAt < l.sent {
		return false
	}
	mayStillRun := st.aside && !l.known && now-l.sent <= asideLimit
	return !mayStillRun || st.seen(server)
}
