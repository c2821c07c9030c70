package report

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

const (
	// maxCodes bounds the label values that reports can add to the metrics of a process.
	maxCodes = 256
	// retryPause applies once a report counts as unreadable.
	retryPause = 5 * time.Second
)

// Why a secondary has no report. Any other error means that the report is unreadable.
var (
	ErrAbsent = errors.New("it is an older release or another program, or has another cluster_key")
	ErrUnread = errors.New("its latest report has not been read yet")
)

var errUnanswered = errors.New("no server has answered")

// Source is a server whose lock the primary monitor holds.
type Source struct {
	Server string
	Signal
}

// Sight is what a secondary sees of the primary monitor in one tick.
type Sight struct {
	Now time.Duration
	// Leader is the primary monitor's instance number.
	Leader  uint32
	Sources []Source
	// Members are the servers that this monitor knows. When they change, the report is read again for the names that were dropped.
	Members []string
	// Patience is how long a changed report may remain unread. The previous report is shown meanwhile.
	Patience time.Duration
}

// Inbox decides which report a secondary shows, and when it reads another.
type Inbox struct {
	leader  uint32
	members []string
	// shown is the last report, and known is its header.
	shown *Report
	known Header
	// currentAt is when no report was left to read.
	currentAt, retryAt time.Duration
	failure            error
	codes              []string
}

// Known is the header for the next probes to look for.
func (in *Inbox) Known() Header { return in.known }

// Forget drops the report, because its author no longer holds the majority.
func (in *Inbox) Forget() { *in = Inbox{codes: in.codes} }

// Observe returns the report to show, or why there is none. If a read is due, it also returns the servers that can answer it.
func (in *Inbox) Observe(s Sight) (r *Report, readFrom []Source, err error) {
	if s.Leader != in.leader || in.currentAt == 0 {
		in.Forget()
		in.leader, in.currentAt = s.Leader, s.Now
	}
	if !slices.Equal(s.Members, in.members) {
		in.members, in.known = slices.Clone(s.Members), 0
	}
	state, sources := in.prevailing(s.Sources)
	switch {
	case len(sources) == 0:
	case state == Absent:
		in.Forget()
		return nil, nil, ErrAbsent
	case state == Nothing:
		in.shown, in.known, in.currentAt, in.failure = &Report{}, 0, s.Now, nil
	case state == Unchanged:
		in.currentAt, in.failure = s.Now, nil
	case s.Now >= in.retryAt:
		readFrom = sources
	}
	switch {
	case s.Now-in.currentAt > s.Patience:
		if len(readFrom) > 0 {
			in.retryAt = s.Now + retryPause
		}
		return nil, readFrom, cmp.Or(in.failure, errUnanswered)
	case in.shown == nil:
		return nil, readFrom, ErrUnread
	}
	return in.shown, readFrom, nil
}

// prevailing returns the state of most servers. A server keeps an old report while the primary monitor cannot reach it.
func (in *Inbox) prevailing(all []Source) (state State, sources []Source) {
	for _, candidate := range []State{Unchanged, Changed, Nothing, Absent} {
		agreeing := slices.DeleteFunc(slices.Clone(all), func(s Source) bool { return s.State != candidate || s.Known != in.known })
		if len(agreeing) > len(sources) {
			state, sources = candidate, agreeing
		}
	}
	return state, sources
}

// Delivery is the outcome of a read.
type Delivery struct {
	// Leader and Author are the instance number and the name of the monitor whose report was asked for.
	Leader uint32
	Author string
	Packed Packed
	Err    error
}

// Receive takes in a read. members are the names of the servers that this monitor knows.
func (in *Inbox) Receive(d Delivery, members []string, now time.Duration) {
	if d.Leader != in.leader {
		return
	}
	r, err := Unpack(d.Packed)
	if in.failure = cmp.Or(d.Err, err); in.failure != nil {
		return
	}
	if d.Packed.Header() == in.known { // the digits of a withdrawn report, which its author has failed to replace
		in.failure = errors.New("the primary monitor has failed to write it")
		return
	}
	author := redact.Controls(d.Author)
	thirdPerson := strings.NewReplacer("this monitor", "the primary monitor "+author, "This monitor", "The primary monitor "+author)
	r = r.rewritten(func(kind field, text string) string {
		switch {
		case kind == code:
			return in.admit(text)
		case kind == server && !slices.Contains(members, text):
			return ""
		}
		return thirdPerson.Replace(text)
	})
	r.Joining = slices.DeleteFunc(r.Joining, func(name string) bool { return name == "" })
	in.shown, in.known, in.currentAt, in.retryAt = &r, d.Packed.Header(), now, 0
}

func (in *Inbox) admit(code string) string {
	if !slices.Contains(in.codes, code) {
		if len(in.codes) >= maxCodes {
			return otherCode
		}
		in.codes = append(in.codes, code)
	}
	return code
}
