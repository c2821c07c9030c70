package locks

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// The model: a monitor that has published a server, and another one that follows it. At any
// instant of whole units of time, in any order and as often as it likes, the first sends a
// byte on the connection that holds its locks, which arrives at once, up to half a timeout
// later, or never; the server stands still or goes on, and reads then what has arrived; the
// second asks the server, and has the answer at once or when the server goes on; the session
// is killed. The server closes it when it has read nothing for wait_timeout. How long the
// second monitor believes what it sees is the real code.
//
// Instants are kept relative to one that never changes, and those before a limit make no
// difference any more, so that the search ends: what it does not find does not exist.
type followed struct {
	alive  bool
	read   time.Duration // when the server has read something last
	sent   time.Duration // when the last byte was sent
	flying int           // a byte is on its way and arrives within so many units, zero for none
	lying  bool          // one has arrived that the server has not read
	still  bool          // the server stands still
	asked  time.Duration // when a question was sent that it has not read, zero for none
	uses   Uses
	until  time.Duration // how long the server is offered
}

const (
	unit     = 100 * time.Second // far above all tolerances
	modelNow = 1000 * unit
	horizon  = modelNow - 7*unit
)

func clip(t time.Duration) time.Duration {
	if t == 0 || t == Unused {
		return t
	}
	return max(t, horizon)
}

// plain leaves out what makes no difference any more, so that equal states are the same.
func (s followed) plain() followed {
	if !s.alive {
		s.read, s.flying, s.lying = 0, 0, false
	}
	if s.until <= modelNow {
		s.until = 0
	}
	u := &s.uses
	for u.known > 0 && u.answers[u.known-1].doneAt <= horizon {
		u.known--
		u.answers[u.known] = answer{}
	}
	return s
}

// later is the state a unit of time later.
func (s followed) later() followed {
	back := func(t *time.Duration) {
		if *t != 0 && *t != Unused {
			*t = clip(*t - unit)
		}
	}
	for _, t := range []*time.Duration{&s.read, &s.sent, &s.asked, &s.until, &s.uses.last.At, &s.uses.last.Sent} {
		back(t)
	}
	for i := range s.uses.known {
		back(&s.uses.answers[i].sentAt)
		back(&s.uses.answers[i].doneAt)
	}
	return s
}

// answer has the follower take in an answer to a question of an instant.
func (s followed) answer(t Timing, sentAt time.Duration) followed {
	if !s.alive {
		s.until = 0
		return s
	}
	r := Row{Session: 1, Answered: true, SentAt: sentAt, DoneAt: modelNow, Idle: modelNow - s.read}
	s.uses.Note(r)
	s.uses.Answered(r)
	s.until = max(s.until, t.Followed(sentAt, s.uses.Last()))
	return s
}

// reads has the server read what has arrived.
func (s followed) reads() followed {
	if s.lying && s.alive {
		s.read, s.lying = modelNow, false
	}
	return s
}

type followStep struct {
	what  string
	state followed
}

// next are all states that can follow one.
func (s followed) next(t Timing) []followStep {
	var out []followStep
	add := func(what string, n followed) { out = append(out, followStep{what, n.plain()}) }
	// A unit passes; a byte on its way arrives or is lost.
	n := s.later()
	n.flying = max(n.flying-1, 0)
	pass := func(n followed, what string) {
		if !n.still {
			if n = n.reads(); n.alive && modelNow-n.read >= t.WaitTimeout {
				n.alive = false
			}
		}
		add(what, n)
	}
	pass(n, "a unit passes")
	if s.flying > 0 {
		n.flying, n.lying = 0, true
		pass(n, "a unit passes, and a byte arrives late")
	}
	if s.alive {
		n = s
		n.sent = modelNow
		add("a byte is sent and lost", n)
		n.flying = int(t.Timeout / 2 / unit)
		add("a byte is sent and is late", n)
		n.flying, n.lying = s.flying, true
		if !n.still {
			n = n.reads()
		}
		add("a byte is sent and arrives", n)
		n = s
		n.alive = false
		add("the session is killed", n)
	}
	if !s.still {
		n = s
		n.still = true
		add("the server stands still", n)
		add("the follower looks", s.answer(t, modelNow))
		return out
	}
	// It closes an idle session only if nothing has arrived.
	n = s.reads()
	n.still = false
	if n.alive && modelNow-n.read >= t.WaitTimeout {
		n.alive = false
	}
	if s.asked == 0 {
		add("the server goes on", n)
		n = s
		n.asked = modelNow
		add("the follower asks, and the server stands still", n)
		return out
	}
	n.asked = 0
	add("the server goes on, and the answer comes too late", n)
	if s.asked > horizon { // later than any lease, as on a lossy link
		add("the server goes on and answers", n.answer(t, s.asked))
	}
	return out
}

// search goes through all states, and returns how many there are and the way to the first
// in which the follower offers the server though its publisher may have replaced it, silent
// after its last byte.
func search(t Timing, silent time.Duration) (states int, way []string) {
	type from struct {
		before followed
		what   string
	}
	begin := followed{alive: true, read: modelNow, sent: modelNow, uses: Uses{last: Use{Unused, Unused}}}
	known, list := map[followed]from{begin: {}}, []followed{begin}
	for len(list) > 0 {
		s := list[0]
		list = list[1:]
		if s.until > modelNow && modelNow-s.sent >= silent {
			for s != begin {
				way = append(way, fmt.Sprintf("%-50s sent %d ago, read %d ago, offered for %v", known[s].what, (modelNow-s.sent)/unit, (modelNow-s.read)/unit, max(s.until-modelNow, 0)))
				s = known[s].before
			}
			slices.Reverse(way)
			return len(known), way
		}
		for _, n := range s.next(t) {
			if _, ok := known[n.state]; !ok {
				known[n.state] = from{s, n.what}
				list = append(list, n.state)
			}
		}
	}
	return len(known), nil
}

var exhaustive = flag.Bool("exhaustive", false, "go through the larger models too (minutes)")

// modelTiming has half a timeout of two units, so that a byte can be under way while the
// follower looks.
func modelTiming(wait time.Duration) Timing {
	return Timing{Interval: unit, Timeout: 4 * unit, WaitTimeout: wait, Notice: wait, Lease: wait}
}

// TestFollowModel shows that nobody follows a silent primary any more when it may be replaced.
func TestFollowModel(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	waits := []time.Duration{unit}
	if *exhaustive {
		waits = append(waits, 2*unit, 3*unit)
	}
	for _, w := range waits {
		began := time.Now()
		states, way := search(modelTiming(w), modelTiming(w).SilentAfter())
		require.Empty(t, way, strings.Join(way, "\n"))
		t.Logf("wait_timeout %d, timeout 4: %d states in %v", w/unit, states, time.Since(began).Round(time.Millisecond))
	}
}

// TestFollowModelIsTight: half a timeout less would be too early.
func TestFollowModelIsTight(t *testing.T) {
	t.Parallel()
	tm := modelTiming(2 * unit)
	_, way := search(tm, tm.SilentAfter()-tm.Timeout/2)
	require.NotEmpty(t, way)
	t.Log("\n" + strings.Join(way, "\n"))
}
